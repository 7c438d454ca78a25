"""Examines what Pullback would silently ignore: a dry run, outdated definitions, misspelt kinds and annotations."""

import difflib
from collections.abc import Sequence

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records import definitions
from daemon.model import annotations
from daemon.settings import Settings
from daemon.setup.doctor.documents import Document
from daemon.setup.doctor.examination import Finding, fail, not_checked, ok, warn
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors


def examine_settings(settings: Settings) -> list[Finding]:
    if not settings.rollback.dry_run:
        return []
    return [
        warn(
            id="settings/dry-run",
            where="configuration rollback.dry_run",
            observed="dry run: Pullback rolls back no canary",
            expected="false",
            fix="remove the setting when `pullback history` shows the rollbacks that you expect",
        )
    ]


async def examine_definitions(client: KubernetesClient) -> list[Finding]:
    try:
        problem = await definitions.describe_outdated(client)
    except errors.NotFound:
        return []  # reported as cluster/not-installed
    except errors.ExternalError as error:
        return [not_checked("cluster/definitions", "cluster", str(error))]
    expected = f"schema version {definitions.SCHEMA_VERSION}"
    if problem:
        return [
            fail(
                id="cluster/definitions",
                where="cluster",
                observed=problem,
                expected=expected,
                fix=definitions.UPDATE_COMMAND,
            )
        ]
    return [ok("cluster/definitions", "cluster", "the custom resource definitions are current")]


def examine_annotations(document: Document) -> list[Finding]:
    return [
        warn(
            id="annotations/unreadable",
            where=document.locate("metadata", "annotations"),
            observed=one,
            expected="a valid value",
            fix="correct it",
        )
        for one in annotations.describe_unreadable(document.annotations)
    ]


def examine_kinds(documents: Sequence[Document]) -> list[Finding]:
    known = {one.lower(): one for one in (*ROUTE_KINDS, "Canary", "Rollout", "DestinationRule", "PrometheusRule")}
    return [
        fail(
            id="files/unknown-kind",
            where=one.locate("kind"),
            observed="the object is not recognised",
            expected=known[similar],
            fix="correct the kind",
        )
        for one in documents
        if one.kind not in known.values()
        for similar in difflib.get_close_matches(one.kind.lower(), known, n=1, cutoff=0.92)
    ]
