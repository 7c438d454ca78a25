"""Records of the configuration, in which rev2 has changed one setting of rev1."""

from daemon.model.configuration import ConfigChange, ConfigHistory, Leftover, RecordedVersion
from daemon.model.version import Version
from tests.support.builders import revision_samples
from tests.support.builders.samples import after

_CHANGES = (ConfigChange("podinfo", "old", "new", after(0), ("POOL_SIZE",), is_shared=True),)
_OLD = RecordedVersion("rev1", "t1", "", Version(("podinfo:v2",), "", {"podinfo": "old"}), after(-9000))
_NEW = RecordedVersion(
    "rev2", "t2", "", Version(("podinfo:v2",), "", {"podinfo": "new"}), after(0), _CHANGES, suffix="3fa1c2"
)


def _store(history):
    return (revision_samples.record(name="configuration", template_hash="configuration-1", configuration=history),)


def promoted():
    return _store(ConfigHistory((_NEW, _OLD)))


def stopped():
    return _store(ConfigHistory((_OLD,), _NEW, True, Leftover(_CHANGES, after(940))))


def left(**leftover):
    return _store(ConfigHistory(leftover=Leftover(_CHANGES, after(940), **leftover)))


def refused():
    return _store(ConfigHistory(is_copy_refused=True))
