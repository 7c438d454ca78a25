"""Exports renamed metrics under their old names too."""

import re

from daemon.compat import names

_OLD_NAMES = {new: old for old, new in names.METRICS.items()}
_OLD_LABELS = {new: old for old, new in names.METRIC_LABELS.items()}
_LABEL = re.compile(rf"(?<=[{{,])({'|'.join(map(re.escape, _OLD_LABELS))})")


def add_old_metrics(exposition: bytes) -> bytes:
    """``exposition`` is in the Prometheus text format."""
    parts = [exposition]
    for new, old in _OLD_NAMES.items():
        start = exposition.find(f"# TYPE {new} ".encode())
        if start < 0:
            continue
        end = exposition.find(b"\n# HELP ", start) + 1 or len(exposition)
        family = _LABEL.sub(lambda found: _OLD_LABELS[found[0]], exposition[start:end].decode().replace(new, old))
        parts.append(f"# HELP {old} Deprecated: use {new}.\n{family}".encode())
    return b"".join(parts)
