"""The tutorials, for the tests that run them."""

import re

from tests.support.docs.documents import DOCS, shell_commands

MANIFESTS = DOCS / "tutorials/hello.yaml"


def read_commands(page="first-rollback.md"):
    """Without those that create and delete the cluster."""
    text = (DOCS / "tutorials" / page).read_text("utf-8")
    steps = text[text.index("## Step 2") : text.index("## Clean up")]
    return [line for block in re.findall(r"```sh\n(.*?)```", steps, re.DOTALL) for line in shell_commands(block)]
