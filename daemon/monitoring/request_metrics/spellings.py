"""Other forms of the known metrics: names with dots, which Prometheus 3 keeps, and native histograms.

The known names have underscores, and those of histograms have suffixes.
"""

import dataclasses
import re
from collections.abc import Collection, Mapping, Sequence

from daemon.monitoring.promql.templates import name_label
from daemon.monitoring.request_metrics.description import DOTTED_POD, Counted, RequestDescription

type Series = tuple[Mapping[str, str], float]
"""One series of an instant query: its labels, including ``__name__``, and its value."""

NAME_LABEL = "pullback_name"
"""The label that keeps the name of a metric through operations that drop or ignore it."""
_OF_PLACE = (DOTTED_POD.namespace_label, DOTTED_POD.label)
"""The labels that keep their dots, because with underscores they would name another place."""
_STRING = r'"(?:[^"\\\n]|\\.)*+"?'
_LABEL_NAME = re.compile(rf"{_STRING}|(\w+)")
_QUOTED_METRIC = re.compile(r'^(?:\{"([\w.:]++)"[ ,]*+|# TYPE "([\w.:]++)")', re.MULTILINE)
_QUOTED_LABEL = re.compile(rf'"([\w.]++)"(?==)|{_STRING}')


def escape_name(name: str) -> str:
    return name.replace(".", "_")


def escape_exposition(text: str) -> str:
    """The metrics of a pod, with underscores in place of quoted names."""
    if '{"' not in text and '"="' not in text:
        return text
    text = _QUOTED_METRIC.sub(lambda one: escape_name(f"{one[1]}{{" if one[1] else f"# TYPE {one[2]}"), text)
    return _QUOTED_LABEL.sub(lambda one: escape_name(one[1]) if one[1] else one[0], text)


class Spellings:
    """Translates between the spellings that Prometheus has stored and the known names.

    ``series`` are the stored series under the known names. ``restore`` gives their description the stored spellings
    again.
    """

    def __init__(self, stored: Sequence[Series], known: Collection[str]) -> None:
        self.series: list[Series] = []
        self._metrics: dict[str, str] = {}
        self._labels: dict[str, dict[str, str]] = {}
        names = [labels.get(NAME_LABEL) or labels.get("__name__", "") for labels, _ in stored]
        present = set(map(escape_name, names))
        for name, (labels, value) in zip(names, stored, strict=True):
            plain = escape_name(name)
            is_native = f"{plain}_bucket" in known and f"{plain}_bucket" not in present
            for usual in (f"{plain}_count", f"{plain}_bucket") if is_native else (plain,):
                self._metrics.setdefault(usual, name)
                self._labels.setdefault(usual, {}).update({escape_name(one): one for one in labels if "." in one})
                escaped = {escape_name(label): text for label, text in labels.items() if label not in _OF_PLACE}
                self.series.append(({**labels, **escaped, "__name__": usual}, value))

    def restore(self, found: RequestDescription) -> RequestDescription:
        histogram = self._metrics.get(found.histogram, found.histogram)
        return dataclasses.replace(found, counters=tuple(map(self._restore, found.counters)), histogram=histogram)

    def _restore(self, counter: Counted) -> Counted:
        name = self._metrics.get(counter.name, counter.name)
        labels = self._labels.get(counter.name, {})
        if "." in name:
            labels = {"error_type": "error.type", **labels}  # it appears with the first error

        def respell(matchers: str) -> str:
            return _LABEL_NAME.sub(lambda one: name_label(labels.get(one[1], one[1])) if one[1] else one[0], matchers)

        is_native = escape_name(name) != counter.name
        return Counted(name, respell(counter.users), tuple(map(respell, counter.successes)), is_native)
