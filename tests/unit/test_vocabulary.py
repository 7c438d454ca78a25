"""Retired names and phrases do not return to code, documentation, configuration and chart."""

import io
import re
import tokenize
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).parents[2]

# Names of classes, functions, parameters, settings and modules, with the term that replaces them.
RETIRED_NAMES = {
    "World": "Store",
    "Standing": "ReconcileState",
    "Letter": "PendingAlert",
    "Mailbox": "WorkQueue",
    "mailbox": "queue",
    "nudge": "enqueue",
    "Noticing": "EventHandlers",
    "Aftermath": "LeaderTaskRunner",
    "Duty": "LeaderTask",
    "Undiverting": "ServiceRestoreTask",
    "Chronicle": "RevisionRecorder",
    "Gatehouse": "GateComponents",
    "Surroundings": "Dependencies",
    "open_eyes": "build_read_context",
    "once_whole": "after_sync",
    "Chance": "Random",
    "Ledger": "RollbackClient",
    "Spot": "Backend",
    "Brakes": "WorkloadClient",
    "SecondBrake": "Fallback",
    "second_brake": "fallback",
    "break_glass": "manual_commands",
    "Sight": "Snapshot",
    "Rooms": "EvidenceStore",
    "letters": "pending_alerts",
    "hearing": "observer",
    "heard": "received",
    "lending": "saved_values",
    "ReleaseStatus": "CanaryStatus",
    "ChannelOptions": "NotifierOptions",
    "CreateRecord": "CreateRollback",
    "UpdateRecord": "UpdateRollback",
}

# Phrases in texts, with the standard term.
RETIRED_PHRASES = {
    "second brake": "fallback",
    "break glass": "manual commands",
    "in force": "active",
    "the house": "the architecture",
    "neighbours": "other systems",
    "whoever": "a noun",
}

LIST_OLD_NAMES = {"CHANGELOG.md"}

NAMES = re.compile(rf"\b({'|'.join(RETIRED_NAMES)})\b")
PHRASES = re.compile(r"\b(" + "|".join(RETIRED_PHRASES).replace(" ", r"[\s#]+") + r")\b", re.IGNORECASE)


def files(*patterns: str) -> Iterator[Path]:
    found = {path for pattern in patterns for path in ROOT.glob(pattern)}
    yield from sorted(found - {Path(__file__)})


def violations(path: Path, text: str, pattern: re.Pattern[str]) -> Iterator[str]:
    for match in pattern.finditer(text):
        yield f"{path.relative_to(ROOT)}:{text.count(chr(10), 0, match.start()) + 1}: {' '.join(match[0].split())}"


def names_only(text: str) -> str:
    """Replace everything but names by spaces, so that positions stay the same."""
    lines = [" " * len(line) for line in text.splitlines()]
    for token in tokenize.generate_tokens(io.StringIO(text).readline):
        if token.type == tokenize.NAME:
            (row, start), end = token.start, token.end[1]
            lines[row - 1] = lines[row - 1][:start] + token.string + lines[row - 1][end:]
    return "\n".join(lines)


def test_code_uses_no_retired_name() -> None:
    code = {path: path.read_text(encoding="utf-8") for path in files("daemon/**/*.py", "tests/**/*.py")}
    assert len(code) > 300
    suspects = {path: text for path, text in code.items() if NAMES.search(text)}
    assert [one for path, text in suspects.items() for one in violations(path, names_only(text), NAMES)] == []


def test_texts_use_no_retired_name_or_phrase() -> None:
    paths = files("*.md", "docs/**/*.md", "config/**/*.yaml", "helm/**/*.yaml", "helm/**/*.tpl", "helm/**/*.json")
    texts = {path: path.read_text(encoding="utf-8") for path in paths if path.name not in LIST_OLD_NAMES}
    texts = {path: re.sub(r".*Deprecated name of.*", "", text) for path, text in texts.items()}
    assert len(texts) > 50
    found = [one for path, text in texts.items() for regex in (NAMES, PHRASES) for one in violations(path, text, regex)]
    assert found == []


def test_the_code_contains_no_retired_phrase() -> None:
    code = {path: path.read_text(encoding="utf-8") for path in files("daemon/**/*.py", "tests/**/*.py")}
    assert [one for path, text in code.items() for one in violations(path, text, PHRASES)] == []


def test_the_dashboard_uses_no_retired_name_or_phrase() -> None:
    paths = files("daemon/server/dashboard/ui/src/**/*.ts", "daemon/server/dashboard/ui/src/**/*.tsx")
    texts = {path: path.read_text(encoding="utf-8") for path in paths}
    assert len(texts) > 5
    found = [one for path, text in texts.items() for regex in (NAMES, PHRASES) for one in violations(path, text, regex)]
    assert found == []
