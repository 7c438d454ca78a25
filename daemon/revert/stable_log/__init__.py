"""Keeps the log of what each protected canary has served, with copies of its ConfigMaps. Start with ``policy.updates``.

The log is a ``ConfigHistory``. Its rules:

1. Each version that stable gets is an entry, whether or not the leader has seen its analysis. Its name is its image. An
   entry with the images of an earlier one gets a suffix. A restart, a label or an annotation renews the present entry,
   so it changes neither the name nor what people have decided about that version.
2. A key belongs to a release if it was written together with the pod template. Any other change belongs to no version,
   so it replaces the content in the entries that had it, and no revert takes it back.
3. The entries form a stack, and a return to a version in it is an undo (``model.lineage``). The last good version is
   the one below the top. An undo has none, so no revert brings an undone version back. A stamp, such as a build
   number, hides no undo. If a checksum gives stable the content of a canary, that entry is never the last good one.
4. What a stopped or undone release has written into a ConfigMap of stable is a leftover, until neither that ConfigMap
   nor a stable pod has it. A revert restores the content, waits until it has stayed, and replaces only those pods.
   A leftover is a remark, and pages only if requests fail while stable pods have it.
5. The log names what keeps a revert from restoring a ConfigMap, such as another workload or a refused copy. Then each
   text names the commit instead.
6. A page belongs to the entry that served at its time. No revert succeeds by doing nothing while that entry serves.

An example for a Rollout, with the newest entry first:

    Event                                 Entries of stable                            Printed revert
    v1 serves with pool=5, cache=on       v1
    v2 is promoted                        v2, v1                                       --to v1
    a person sets cache=off               v2, v1, both with cache=off                  --to v1, which keeps cache=off
    a canary with pool=0 is rolled back   the same, and pool=0 is a leftover           --to v2, which restores pool=5
    v2 with pool=50 is promoted           v2+3fa1c2, v2, v1                            --to v2
    the team commits pool=5               v2 (an undo), v2+3fa1c2, v2, v1              none
    v3 gets all requests in one pass      v3, v2 (an undo), v2+3fa1c2, v2              --to v2

An entry without an analysis gets its record and its bake from ``release.history``.
``revert.policy.inferred`` adds the entries that the log lacks, from records and ReplicaSets.
"""
