"""Examines the installation itself: dry run, deprecated settings, and the custom resource definitions."""

from daemon.doctor.examination import Finding, fail, not_checked, ok, warn
from daemon.kubernetes import definitions
from daemon.kubernetes.client import KubernetesClient
from daemon.model import errors
from daemon.settings import Settings


def examine_settings(settings: Settings) -> list[Finding]:
    findings = [
        warn("settings/deprecated", "configuration", one, "current settings", "see docs/how-to/upgrade.md")
        for one in settings.deprecations
    ]
    if settings.rollback.dry_run:
        findings.append(warn(
            "settings/dry-run", "configuration rollback.dry_run", "dry run: Pullback rolls back no canary", "false",
            "remove the setting when `pullback history` shows the rollbacks that you expect",
        ))  # fmt: skip
    return findings


async def examine_definitions(client: KubernetesClient) -> list[Finding]:
    try:
        problem = await definitions.describe_outdated(client)
    except errors.NotFound:
        return []  # reported as cluster/not-installed
    except errors.ExternalError as error:
        return [not_checked("cluster/definitions", "cluster", str(error))]
    expected = f"schema version {definitions.SCHEMA_VERSION}"
    if problem:
        return [fail("cluster/definitions", "cluster", problem, expected, definitions.UPDATE_COMMAND)]
    return [ok("cluster/definitions", "cluster", "the custom resource definitions are current")]
