"""Takes the restarts for a resize out of the crashes of a pod. Pure.

With ``resizePolicy: RestartContainer``, the kubelet restarts a container to give it new resources. Nothing in the
status tells that exit from others. So each container whose size has changed may end once, unless it runs out of memory.
"""

import dataclasses
from typing import NamedTuple

from daemon.model.measurements import MeasuredPod

OUT_OF_MEMORY = "OOMKilled"


class Resizes(NamedTuple):
    """The resizes of one pod since it was first seen. ``pod`` is its last state."""

    pod: MeasuredPod
    pending: frozenset[str] = frozenset()
    """The containers that have a new size, and have not ended since."""
    restarts: int = 0
    excused_count: int | None = None
    """The ``crashes`` of the pod after its last restart for a resize."""

    def observe(self, pod: MeasuredPod) -> Resizes:
        pending = self.pending | {name for name, _ in pod.restart_sizes - self.pod.restart_sizes}
        ended = 0 if pod.last_exit == OUT_OF_MEMORY else max(0, pod.crashes - self.pod.crashes)
        excused = frozenset(sorted(pending)[:ended])
        count = pod.crashes if excused else self.excused_count
        return Resizes(pod, pending - excused, self.restarts + len(excused), count)

    def discount(self) -> MeasuredPod:
        """The pod as if it had not been resized."""
        if not self.restarts:
            return self.pod
        is_down = self.pod.is_down and self.excused_count != self.pod.crashes
        return dataclasses.replace(self.pod, crashes=self.pod.crashes - self.restarts, is_down=is_down)
