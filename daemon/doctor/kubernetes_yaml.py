"""Reads YAML as ``kubectl`` does, where PyYAML is stricter or knows more types than JSON has."""

from typing import Any

import yaml

from daemon.parsing.strict_yaml import StrictLoader


class KubernetesLoader(StrictLoader):
    """Dates and ``12:30`` are texts, an unknown tag has no effect, and a later anchor replaces one of its name."""

    def compose_node(self, parent: Any, index: Any) -> Any:
        event = self.peek_event()  # type: ignore[no-untyped-call]
        if not isinstance(event, yaml.AliasEvent):
            self.anchors.pop(event.anchor, None)
        return super().compose_node(parent, index)

    def resolve(self, kind: Any, value: Any, implicit: Any) -> Any:
        if kind is yaml.ScalarNode and ":" in value:
            return self.DEFAULT_SCALAR_TAG
        return super().resolve(kind, value, implicit)


class TabLoader(KubernetesLoader):
    """Takes its events from libyaml, which allows tabs between values. Its errors say less than those of PyYAML."""

    def __init__(self, text: str) -> None:
        super().__init__("")
        self._parser: Any = getattr(yaml, "CSafeLoader", yaml.SafeLoader)(text)

    def check_event(self, *choices: Any) -> Any:
        return self._parser.check_event(*choices)

    def peek_event(self) -> Any:
        return self._parser.peek_event()

    def get_event(self) -> Any:
        return self._parser.get_event()


def _construct_untagged(loader: yaml.SafeLoader, node: Any) -> Any:
    if isinstance(node, yaml.MappingNode):
        return loader.construct_mapping(node, deep=True)
    if isinstance(node, yaml.SequenceNode):
        return loader.construct_sequence(node, deep=True)
    return loader.construct_scalar(node)


KubernetesLoader.add_constructor("tag:yaml.org,2002:timestamp", _construct_untagged)
KubernetesLoader.add_multi_constructor("!", lambda loader, _tag, node: _construct_untagged(loader, node))
