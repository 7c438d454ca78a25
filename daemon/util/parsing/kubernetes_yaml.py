"""Reads YAML as ``kubectl`` and Helm do, where PyYAML is stricter or knows more types than JSON has."""

from typing import Any, override

import yaml

from daemon.util.parsing.strict_yaml import StrictLoader


class KubernetesLoader(StrictLoader):
    """A YAML loader that reads as kubectl does: dates and ``12:30`` are texts, an unknown tag has no effect, and a
    later anchor replaces one of its name.

    The events come from libyaml, which allows tabs between values.
    """

    def __init__(self, text: str | bytes) -> None:
        super().__init__("")
        self._parser: Any = yaml.CSafeLoader(text)

    @override
    def check_event(self, *choices: Any) -> Any:
        return self._parser.check_event(*choices)

    @override
    def peek_event(self) -> Any:
        return self._parser.peek_event()

    @override
    def get_event(self) -> Any:
        return self._parser.get_event()

    @override
    def compose_node(self, parent: Any, index: Any) -> Any:
        event = self.peek_event()
        if not isinstance(event, yaml.AliasEvent):
            self.anchors.pop(event.anchor, None)
        return super().compose_node(parent, index)

    @override
    def resolve(self, kind: Any, value: Any, implicit: Any) -> Any:
        if kind is yaml.ScalarNode and ":" in value:
            return self.DEFAULT_SCALAR_TAG
        return super().resolve(kind, value, implicit)


class LastKeyLoader(KubernetesLoader):
    """A ``KubernetesLoader`` for which the last of two equal keys counts, as in the values of a chart."""

    compose_mapping_node = yaml.SafeLoader.compose_mapping_node


def _construct_untagged(loader: yaml.SafeLoader, node: Any) -> Any:
    if isinstance(node, yaml.MappingNode):
        return loader.construct_mapping(node, deep=True)
    if isinstance(node, yaml.SequenceNode):
        return loader.construct_sequence(node, deep=True)
    return loader.construct_scalar(node)


KubernetesLoader.add_constructor("tag:yaml.org,2002:timestamp", _construct_untagged)
KubernetesLoader.add_multi_constructor("!", lambda loader, _tag, node: _construct_untagged(loader, node))
