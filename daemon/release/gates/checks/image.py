"""Passes if the images of the revision exist in their registries. Their digests are recorded."""

from daemon.model.gate import CheckResult, CheckTarget
from daemon.release.gates.checks import (
    TIMEOUT_MARGIN_SECONDS,
    CheckDependencies,
    LimitedSeconds,
    passed,
    time_limit,
    undecided,
)
from daemon.release.gates.checks.registry import RegistryClient
from daemon.release.gates.checks.revision_images import ImageOptions, resolve_images

KIND = "image"


class Options(ImageOptions):
    """``kind: image``."""

    timeout: LimitedSeconds = 20.0
    """Time limit for all images together."""


def build(name: str, options: Options, dependencies: CheckDependencies) -> ImageCheck:  # noqa: ARG001 - it needs none
    return ImageCheck(options, dependencies)


class ImageCheck:
    """The ``Check`` that looks up the images of a revision in their registries."""

    def __init__(self, options: Options, dependencies: CheckDependencies) -> None:
        self._options = options
        self._registry = RegistryClient(dependencies.session, dependencies.clock, options)
        self.timeout = options.timeout + TIMEOUT_MARGIN_SECONDS
        self.once = options.once

    async def run(self, target: CheckTarget) -> CheckResult:
        images = self._options.select(target)
        if not images:
            return undecided(f"expected images to look for, got none of {len(target.images)}")
        async with time_limit(self._options.timeout, "registry"):
            resolved = await resolve_images(self._registry, images)
        if (failure := resolved.find_failure()) is not None:
            return failure
        found = ", ".join(f"{one.image} is {one.digest[:19]}" for one in resolved.digests)
        return passed(f"found {found}", resolved.digests)
