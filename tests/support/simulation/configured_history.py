"""A ``ReleaseHistory`` whose setting is in a ConfigMap. A pod keeps the setting with which it has started.

The service is not protected, so the daemon keeps no copies. ``protected_history`` adds them.
"""

import dataclasses

from daemon.model.canary import CanaryPhase, Controller
from tests.support.simulation.release_history import ReleaseHistory

STYLES = ("checksum", "labelled", "plain", "hashed")
"""A checksum of the content, one that covers the chart's version too, none, or a new name for each content."""
DAY = 86_400
_NUMBER = "deployment.kubernetes.io/revision"


class ConfiguredHistory(ReleaseHistory):
    def __init__(self, controller, version, style="checksum", *, history_limit=10, stamp=""):
        """``stamp`` is the key into which the chart renders its build number."""
        self._stamp = stamp
        self.style, self.config_maps, self._commits = style, {}, 0
        super().__init__(controller, version)
        self._is_flagger = controller is Controller.FLAGGER
        for workload in (self._target, self._stable):
            self._apply(workload, version)
            del workload._writes[0]
            workload.list = self._limit(workload.list, history_limit)
        self._canary_setting = self._read_setting(self._target)
        self.stable_settings = {self._canary_setting}
        name = self._target.hash
        self._canary = dataclasses.replace(
            self._canary, revision=name, promoted_revision=name if self._has_controller else "", **self._track()
        )
        self._canary = dataclasses.replace(self._canary, stable_config_digests=self._canary.config_digests)
        self.wait(DAY)

    @property
    def served(self):
        """The pairs of the image and the setting that the stable pods have."""
        (container,) = self._stable.template["spec"]["containers"]
        return {(int(container["image"].removeprefix("app:")), setting) for setting in self.stable_settings}

    def serves(self, version):
        return self.served == {version}

    # -- what people and their tools do

    def commit(self, version, *, to_stable=False):
        has_only_setting = version != self._git and version[0] == self._git[0]
        self._commits += version != self._git
        self._git, workload = version, self._reverted if to_stable else self._target
        self._apply(workload, version)
        if has_only_setting and self.style == "plain" and not self._is_flagger:
            # Only Flagger notices the content, so the pipeline restarts the pods.
            workload.change(annotations={"kubectl.kubernetes.io/restartedAt": str(self._seconds)})
        self._observe(f"commit {version}, {to_stable=}")

    def _apply(self, workload, version):
        image, setting = version
        values = {"mode": str(setting)} | ({self._stamp: str(self._commits)} if self._stamp else {})
        digest = "x".join(values.values())
        name = f"settings-{digest}" if self.style == "hashed" else "settings"
        self.config_maps = {name: self.config_maps.get(name, {"metadata": {"managedFields": []}, "data": {}})}
        self.edit(name, "helm", **values)
        checksums = {"checksum": digest, "labelled": f"{setting} of chart {self._commits}"}
        container = {"name": "app", "image": f"app:{image}", "envFrom": [{"configMapRef": {"name": name}}]}
        annotations = {"checksum/config": checksums[self.style]} if self.style in checksums else {}
        workload.change(spec={"containers": [container]}, annotations=annotations)

    def edit(self, name, manager, **values):
        document = self.config_maps[name]
        if not values.items() <= document["data"].items():
            fields = {"f:data": {f"f:{key}": {} for key in values}}
            # As in a server-side apply, other clients keep the keys whose values stay.
            taken = {f"f:{key}" for key, _ in values.items() - document["data"].items()}
            others = [
                entry | {"fieldsV1": {"f:data": {key: {} for key in entry["fieldsV1"]["f:data"].keys() - taken}}}
                for entry in document["metadata"]["managedFields"]
                if (entry["manager"], entry["fieldsV1"]) != (manager, fields)
            ]
            entries = [*others, {"manager": manager, "time": self.now().isoformat(), "fieldsV1": fields}]
            self.config_maps[name] = {"metadata": {"managedFields": entries}, "data": document["data"] | values}

    def wait(self, seconds):
        self._seconds += seconds
        self._observe(f"{seconds} s pass")

    def evict(self):
        """One of several stable pods starts anew. Flagger's primary reads its own copy."""
        if not self._is_flagger and (setting := self._read_setting(self._stable)) is not None:
            self.stable_settings.add(setting)
        self._observe("a stable pod is evicted")

    # -- what the controller does

    def tick(self):
        if self._has_new_content():
            self.notice()
        else:
            super().tick()

    def notice(self):
        if self._has_new_content():
            self._enter(CanaryPhase.PROGRESSING, revision=self._target.hash)
        else:
            super().notice()

    def _has_new_content(self):
        return self._is_flagger and self._track()["config_hash"] != self._canary.config_hash

    def _enter(self, phase, **fields):
        if phase is CanaryPhase.PROGRESSING:
            self._canary_setting = self._read_setting(self._target)
            fields |= self._track()
        elif phase is CanaryPhase.SUCCEEDED:
            fields["stable_config_digests"] = self._canary.config_digests
        super()._enter(phase, **fields)

    def _promote(self):
        if self._canary_setting is None:
            self._canary_setting = self._read_setting(self._target)
        if self._canary_setting is not None:  # otherwise its pods wait for a pruned ConfigMap
            self.stable_settings = {self._canary_setting}
            super()._promote()

    async def write_template(self, canary, state, template, revert):
        """Without a controller, the revert itself replaces the stable pods."""
        written = self._stable.hash
        await super().write_template(canary, state, template, revert)
        if not self._has_controller and written != self._stable.hash:
            self._replace_stable_pods()

    def _replace_stable_pods(self):
        self.stable_settings = {self._read_setting(self._stable)}

    def _track(self):
        name = _name_config_map(self._target)
        digest = str(sorted(self.config_maps.get(name, {}).get("data", {}).items()))
        tracked = {"tracked_configs": (f"configmap/{name}",), "config_hash": digest, "config_digests": f"{digest}/"}
        return tracked if self._is_flagger else {}

    def _read_setting(self, workload):
        document = self.config_maps.get(_name_config_map(workload))
        return None if document is None else int(document["data"]["mode"])

    def _limit(self, list_all, limit):
        """As `revisionHistoryLimit` does. A Rollout keeps the ReplicaSet of stable beyond that."""

        async def list_newest(*_):
            replica_sets, _ = await list_all()
            ordered = sorted(replica_sets, key=lambda found: int(found["metadata"]["annotations"][_NUMBER]))
            running = () if self._is_flagger else (self._canary.revision, self._canary.promoted_revision)
            for replica_set in ordered:
                replica_set["spec"]["replicas"] = int(replica_set["metadata"]["name"] in running)
            newest = ordered[-limit - 1 :]
            return [found for found in ordered if found["spec"]["replicas"] or found in newest], ""

        return list_newest


def _name_config_map(workload):
    (container,) = workload.template["spec"]["containers"]
    return container["envFrom"][0]["configMapRef"]["name"]
