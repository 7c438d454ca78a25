"""Reading documents and scripts from files, and examining scripts."""

from pathlib import Path

import pytest

from daemon.setup.doctor import documents, runbook_scripts
from daemon.setup.doctor.documents import Script
from daemon.util import errors
from daemon.util.parsing import formats
from tests.support.builders.examination import examine_files
from tests.support.simulation import cpu_time


def test_documents_have_the_lines_of_their_values() -> None:
    first, second = documents.parse_yaml(
        "f", "kind: A\n---\n# note\nkind: B\nmetadata: {name: x}\nspec:\n  a:\n    - b: 1\n"
    )
    assert (first.kind, second.kind) == ("A", "B")
    assert second.locate("spec", "a", 0, "b") == "f:8 B x spec.a[0].b"
    assert second.locate("spec", "nothing") == "f:6 B x spec.nothing"


def test_anchors_and_aliases() -> None:
    (one,) = documents.parse_yaml("f", "a: &x {b: 1}\nc: {<<: *x}\n")
    assert one.data["c"] == {"b": 1}


@pytest.mark.parametrize("value", ["[*a{0}, *a{0}]", "{{<<: [*a{0}, *a{0}]}}", "[*a{1}]"])
def test_aliases_that_expand_exponentially_or_recursively_are_refused(value: str) -> None:
    lines = [f"- &a{number + 1} {value.format(number, number + 1)}" for number in range(16)]
    with pytest.raises(errors.ConfigurationError, match=r"f:\d+: .*aliases expand to more than 50000 values"):
        documents.parse_yaml("f", "\n".join(["- &a0 {b: 1}", *lines]))


def test_a_list_is_split_in_linear_time() -> None:
    def split(size: int) -> object:
        lines: dict[documents.Path, int] = {("items", index): index for index in range(size)}
        return documents._split_list(documents.Document("f", {"kind": "List", "items": [{}] * size}, lines))

    assert cpu_time.is_linear(split, 500)


def test_a_list_is_split_into_its_objects() -> None:
    text = "apiVersion: v1\nkind: List\nitems:\n- kind: A\n  metadata: {name: x}\n- kind: B\n  spec:\n    a: 1\n"
    first, second = documents.parse_yaml("f", text)
    assert (first.kind, first.name, first.locate()) == ("A", "x", "f:4 A x")
    assert second.locate("spec", "a") == "f:8 B spec.a"
    assert documents.parse_yaml("f", "kind: List\nitems: []\n") == []
    (odd,) = documents.parse_yaml("f", "kind: PlayList\nitems: many\n")
    assert odd.data["items"] == "many"


def test_code_blocks_of_markdown(tmp_path: Path) -> None:
    path = tmp_path / "x.md"
    path.write_text(
        "# T\n\n- a list\n\n  ```yaml\n  kind: A\n  b: 1\n  ```\n\n"
        "```bash\necho\n```\n````\n```yaml\nkind: no\n```\n````\n"
    )
    found, shell = documents.read_file(path)
    assert [(one.data, one.locate("b")) for one in found] == [({"kind": "A", "b": 1}, f"{path}:7 A b")]
    assert shell == [Script(str(path), 11, "echo")]


@pytest.mark.parametrize(
    ("name", "content", "said"),
    [
        ("x.yaml", b"a: 1\nb: [1\nc: 2\n", "x.yaml:3: not YAML: "),
        ("x.yaml", b"a: 1\nb: \xff\n", "x.yaml: not YAML: invalid leading UTF-8 octet at position 8; save it as UTF-8"),
        ("x.yaml", b"a: 1\n---\nb: {c: 1,\n c: 2}\n", "x.yaml:4: duplicate key 'c', first set in line 3"),
        ("x.yaml", b"a: !!python/object:os.system x\n", "x.yaml:1: not YAML: "),
        ("x.md", b"# T\n```yaml\na: [\n```\n", "x.md:"),
        ("x.yaml", b"", "x.yaml:1: expected YAML"),
        ("x.md", b"no fence\n", "x.md:1: expected YAML"),
    ],
)
def test_errors_name_file_and_line(name: str, content: bytes, said: str, tmp_path: Path) -> None:
    (tmp_path / name).write_bytes(content)
    with pytest.raises(errors.ConfigurationError) as refused:
        examine_files(tmp_path / name)
    assert said in str(refused.value)


def test_a_missing_file() -> None:
    with pytest.raises(errors.ConfigurationError, match="/nonexistent: No such file"):
        examine_files(Path("/nonexistent"))


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("helm upgrade a b --set canary.weight=0 --wait", ["runbook/helm-wait"]),
        ("helm upgrade a b \\\n  --set canary.weight=0 \\\n  --atomic", ["runbook/helm-wait"]),
        ("helm upgrade a b --set canary.weight=0", []),
        ("helm upgrade a b --set image.tag=x --wait", []),
        ("# helm upgrade a b --set canary.weight=0 --wait", []),
        ("$ kubectl delete pods -l app=x", ["runbook/delete-pods"]),
        ("kubectl -n shop delete pod x", ["runbook/delete-pods"]),
        ("kubectl delete deployment x", []),
        ("kubectl scale deployment shop-stable --replicas=0", ["runbook/stable-scaled-down"]),
        ("kubectl scale deployment shop-canary --replicas=0", []),
        ("curl -d x https://slack.com/api/chat.postMessage", ["runbook/slack-json"]),
        ("curl -H 'Content-Type: application/json' https://slack.com/api/chat.postMessage", []),
    ],
)
def test_commands_with_problems(text: str, found: list[str]) -> None:
    assert [one.id for one in runbook_scripts.examine(Script("run.sh", 1, text))] == found


def test_the_line_of_a_command_in_a_script() -> None:
    (one,) = runbook_scripts.examine(Script("run.md", 10, "set -e\n\nkubectl \\\n  delete pods --all"))
    assert one.where == "run.md:12"


@pytest.mark.parametrize(
    ("text", "seconds"),
    [("1m30s", 90), ("250ms", 0.25), ("0", 0), (15, 15), ("1d", 86400), ("x", -1), (None, -1), ("5", -1)],
)
def test_parse_durations(text: object, seconds: float) -> None:
    assert formats.duration_or_default(text, -1.0) == seconds


@pytest.mark.parametrize(("seconds", "text"), [(0, "0s"), (0.5, "0.5s"), (59, "59s"), (60, "1m"), (3723, "1h2m3s")])
def test_format_durations(seconds: float, text: str) -> None:
    assert formats.format_duration(seconds) == text


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("a: =", "="),
        ("a: [=, =~, <<]", ["=", "=~", "<<"]),
        ("a: 2026-02-30", "2026-02-30"),
        ("a: 17:30", "17:30"),
        ("a: !secret token", "token"),
        ("a: !custom {b: [1]}", {"b": [1]}),
        ("a: [&x 1, &x 2, *x]", [1, 2, 2]),
        ("a: {<<: {b: 1}, c: 2}", {"b": 1, "c": 2}),
        ("a:\t=\t# a comment", "="),
    ],
)
def test_it_reads_what_kubectl_reads(text, value):
    (document,) = documents.parse_yaml("routes.yaml", f"kind: Example\n{text}\n")
    assert (document.data["a"], document.lines["a",]) == (value, 2)
