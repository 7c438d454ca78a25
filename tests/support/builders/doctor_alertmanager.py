"""The shipped configuration of Alertmanager, and changed copies of it."""

from typing import Any

import yaml

from tests.support.builders.examination import CHECKOUT

SHIPPED = yaml.safe_load((CHECKOUT / "config/alertmanager/alertmanager.yaml").read_text())


def changed(route: dict[str, Any] | None = None, hook: dict[str, Any] | None = None) -> str:
    """The shipped configuration with a changed route and webhook of Pullback. None removes a field."""
    document = yaml.safe_load(yaml.safe_dump(SHIPPED))
    for target, fields in (
        (document["route"]["routes"][0], route),
        (document["receivers"][1]["webhook_configs"][0], hook),
    ):
        target.update(fields or {})
        for name in [name for name, value in target.items() if value is None]:
            del target[name]
    return yaml.safe_dump(document)
