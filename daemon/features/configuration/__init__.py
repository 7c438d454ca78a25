"""Keeps the log of what each protected canary has served, with copies of its ConfigMaps. Start with ``policy.updates``.

The log is a ``ConfigHistory``. Its rules:

1. Each version that stable gets is an entry, whether or not the leader has seen its analysis. A restart, a label or an
   annotation renews the present entry. An entry with the images of an earlier one gets a suffix.
2. A key belongs to a release if it was written together with the pod template. Any other change belongs to no version,
   so it replaces the content in the entries that had it, and no revert takes it back.
3. A release is an undo if it has the spec and the settings of the entry before stable, unless stable is an undo
   itself. A stamp, such as a build number, is no setting.
4. What a stopped or undone release has written into a ConfigMap of stable is a leftover, until neither that ConfigMap
   nor a stable pod has it.
5. The log names what keeps a revert from restoring a ConfigMap, so that no text advises one in vain.

An example for a Rollout, with the newest entry first:

    Event                                 Entries of stable                            Printed revert
    v1 serves with pool=5, cache=on       v1
    v2 is promoted                        v2, v1                                       --to v1
    a person sets cache=off               v2, v1, both with cache=off                  --to v1, which keeps cache=off
    a canary with pool=0 is rolled back   the same, and pool=0 is a leftover           --to v2, which restores pool=5
    v2 with pool=50 is promoted           v2+3fa1c2, v2, v1                            --to v2
    the team commits pool=5               v2 (an undo), v2+3fa1c2, v2, v1              none

``features.revert`` infers from records and ReplicaSets what was stable before the first entry.
"""
