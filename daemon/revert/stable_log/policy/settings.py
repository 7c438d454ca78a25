"""Compares the settings of versions, for charts that render a new build number into a ConfigMap with each commit.

Such a *stamp* never returns, so the commit that undoes a release has content that no version had before. A stamp is
known by its name, as a key or as a line of a file. An undo with any other new value is only a possible one.
"""

import re
from collections.abc import Mapping

from daemon.model.version import Version
from daemon.revert.stable_log.policy.content import ConfigMap

_OWNER = "app|application|chart|ci|dd|git|helm|sentry|service|source|vcs"
_SUBJECT = "build|built|commit|deploy|deployed|release|revision|sha|timestamp|version"
_DETAIL = "at|date|hash|id|number|revision|sha|time|timestamp|version"
_STAMP = re.compile(rf"({_OWNER})?[._-]?({_SUBJECT})[._-]?({_DETAIL})?", re.IGNORECASE)
_STAMP_LINE = re.compile(rf"{_STAMP.pattern} ?[:=] ?\S+", re.IGNORECASE)
"""Matches a stamp only at the top level of a file. In a nested line, ``version`` is more likely that of a
dependency."""

type _Settings = list[tuple[str, str]]
"""The lines of ConfigMaps, each with its key."""


def are_equal(first: Version, second: Version, contents: Mapping[str, ConfigMap]) -> bool:
    """Whether two versions differ at most in their stamps. ``contents`` are by digest."""
    own = _read(first, contents)
    return first.matches(second) or (first.has_spec_of(second) and own is not None and own == _read(second, contents))


def goes_back(new: Version, replaced: Version, earlier: Version, contents: Mapping[str, ConfigMap]) -> bool:
    """Whether ``new`` takes back a part of what ``replaced`` has done to ``earlier``, and changes no other key."""
    read = [_read(version, contents) for version in (new, replaced, earlier)]
    if not all(read):
        return False  # one has no settings, or no copy
    new_lines, replaced_lines, earlier_lines = map(set, filter(None, read))
    released = replaced_lines ^ earlier_lines
    remaining = new_lines ^ earlier_lines
    has_no_other_key = {key for key, _ in remaining} <= {key for key, _ in released}
    is_closer = len(remaining) < len(released) or not replaced.has_images_of(earlier)
    return new.has_images_of(earlier) and has_no_other_key and is_closer


def _read(version: Version, contents: Mapping[str, ConfigMap]) -> _Settings | None:
    """Reads the lines of all ConfigMaps of a version, without stamps. None if some content is unknown."""
    if not contents.keys() >= set(version.config_maps.values()):
        return None
    return [*list_lines(contents[digest]) for _, digest in sorted(version.config_maps.items())]


def list_lines(config_map: ConfigMap) -> _Settings:
    """Lists the lines of a ConfigMap, each with its key, without the stamps."""
    sections = config_map.content.values()
    lines = ((key, line) for section in sections for key in sorted(section) for line in section[key].split("\n"))
    return [(key, line) for key, line in lines if not _is_stamp(key, line)]


def _is_stamp(key: str, line: str) -> bool:
    return bool(_STAMP.fullmatch(key) or _STAMP_LINE.fullmatch(line))
