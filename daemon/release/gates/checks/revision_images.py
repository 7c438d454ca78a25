"""The images of a revision, and their digests in the registries."""

import asyncio
import dataclasses
import string
from typing import Annotated

import pydantic

from daemon.model.gate import CheckResult, CheckTarget, ImageDigest
from daemon.release.gates.checks import CompiledRegex, failed, undecided
from daemon.release.gates.checks.registry import (
    AccessDeniedError,
    ImageNotFoundError,
    RegistryClient,
    RegistryOptions,
    parse_image,
)
from daemon.release.gates.checks.templates import SAMPLE, check_template, fill
from daemon.util import errors
from daemon.util.parsing.patterns import Pattern

_MAX_PARALLEL_REQUESTS = 4


def _check_image_template(template: str) -> str:
    parse_image(string.Template(check_template(template)).substitute(SAMPLE))
    return template


ImageTemplate = Annotated[str, pydantic.AfterValidator(_check_image_template)]
"""An image with variables: ``ghcr.io/shop/client:$version``."""


class ImageOptions(RegistryOptions):
    """Selects the images of a check."""

    images: Annotated[tuple[ImageTemplate, ...], pydantic.Field(max_length=50)] = ()
    """Images of the revision in addition to those in the canary's pod template, for example of other Deployments:
    ``ghcr.io/shop/client:$version``."""
    only: CompiledRegex | None = None
    """Check only images of the pod template whose name matches."""

    def select(self, target: CheckTarget) -> list[str]:
        """The images of this target, without duplicates. Raises Rejected if one needs a version and none is known."""
        additional = (fill(template, target) for template in self.images)
        return list(dict.fromkeys([*filter_images(target.images, self.only), *additional]))


@dataclasses.dataclass(slots=True)
class ResolvedImages:
    """What the registries answered: digests, problems of images, and the error of a registry that did not answer."""

    digests: list[ImageDigest] = dataclasses.field(default_factory=list)
    problems: list[str] = dataclasses.field(default_factory=list)
    error: errors.ExternalError | None = None
    denials: list[str] = dataclasses.field(default_factory=list)
    """The images to which access was denied. Pullback has other credentials than the kubelet, so a denial says nothing
    about an image."""

    def find_failure(self) -> CheckResult | None:
        """The result if an image has a problem or access is denied. Otherwise raises any error of a registry."""
        if self.problems:
            return failed("; ".join(self.problems), self.digests)
        if self.denials:
            return undecided(f"cannot decide: {'; '.join(self.denials)}")
        if self.error is not None:
            raise self.error
        return None


def filter_images(images: tuple[str, ...], only: Pattern | None) -> list[str]:
    """The matching images without duplicates, in the order of the containers."""
    return [image for image in dict.fromkeys(images) if only is None or only.is_found_in(image)]


async def resolve_images(registry: RegistryClient, images: list[str]) -> ResolvedImages:
    """Reads the digests of all images. A problem with one image does not affect the others."""
    resolved = ResolvedImages()
    slots = asyncio.Semaphore(_MAX_PARALLEL_REQUESTS)

    async def resolve(image: str) -> None:
        async with slots:
            try:
                digest = await registry.read_digest(parse_image(image))
                resolved.digests.append(ImageDigest(image, digest))
            except ValueError as error:
                resolved.problems.append(str(error))
            except ImageNotFoundError as error:
                resolved.problems.append(f"expected {image} in its registry, but {error}")
            except AccessDeniedError as error:
                resolved.denials.append(f"expected access to {image}, but {error}")
            except errors.ExternalError as error:
                resolved.error = error

    async with asyncio.TaskGroup() as group:
        for image in images:
            group.create_task(resolve(image))
    resolved.digests.sort(key=lambda one: images.index(one.image))
    return resolved
