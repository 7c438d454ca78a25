"""Generated files are up to date."""

import pytest

from daemon.settings.fields import Regex, Seconds
from tests.support.docs import generate, reference


@pytest.mark.parametrize("path", generate.FILES)
def test_generated_files_are_up_to_date(path: str) -> None:
    assert (generate.ROOT / path).read_text(encoding="utf-8") == generate.FILES[path](), "run `make generate`"


def test_the_type_of_an_option_does_not_depend_on_its_name_in_the_source() -> None:
    assert reference.describe_type(Seconds | None) == "duration"
    assert reference.describe_type(tuple[Regex, ...]) == "list of pattern"
