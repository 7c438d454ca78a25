"""Output for people (tables) and for scripts (JSON, YAML), and questions.

Texts from the cluster pass ``text.clean`` here, so that no escape sequence in them reaches the terminal.
"""

import contextlib
import io
import json
import os
import re
import shutil
import sys
import threading
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextvars import ContextVar
from types import TracebackType
from typing import Any, Self, TextIO

# Its tables would add 10 ms to the start of each command.
lazy import wcwidth

from daemon.util.parsing import text

# Most calls do not need it.
lazy from daemon.util.parsing import yaml_writer

_captured: ContextVar[list[str] | None] = ContextVar("captured", default=None)
_error_prefix = ""
_MIN_COLUMN_WIDTH = 8


@contextlib.contextmanager
def capture() -> Iterator[list[str]]:
    """Collects the tables of ``print_document`` for the dashboard, which runs commands too, instead of printing."""
    tables: list[str] = []
    token = _captured.set(tables)
    try:
        yield tables
    finally:
        _captured.reset(token)


def tolerate_encoding() -> None:
    """Replaces the characters that the locale lacks. Otherwise a command could fail after it has made its change."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="replace")


def is_captured() -> bool:
    return _captured.get() is not None


def set_error_prefix(prefix: str) -> None:
    """Sets what is written before each message on standard error, to remove a line that changes."""
    global _error_prefix  # noqa: PLW0603 - standard error is global too
    _error_prefix = prefix


def print_document(document: Any, output: str, *, table: str) -> None:
    """Prints ``document`` as JSON or YAML, or ``table`` if ``output`` is neither."""
    captured = _captured.get()
    if captured is not None:
        captured.append(text.clean(table))
    elif output == "json":
        sys.stdout.write(json.dumps(document, indent=2) + "\n")
    elif output == "yaml":
        sys.stdout.write(yaml_writer.dump(document, sort_keys=False))
    else:
        print_text(table)


def print_text(message: str, stream: TextIO | None = None) -> None:
    """Prints a text without control characters, by default on standard output."""
    stream = stream or sys.stdout
    prefix = _error_prefix if stream is sys.stderr else ""
    stream.write(prefix + text.clean(message).rstrip("\n") + "\n")
    stream.flush()


def print_error(message: str) -> None:
    """Prints ``pullback: MESSAGE`` on standard error."""
    print_text(f"pullback: {message}", sys.stderr)


def print_warning(message: str) -> None:
    """Prints ``warning: MESSAGE`` on standard error."""
    print_text(f"warning: {message}", sys.stderr)


def confirm(question: str) -> bool:
    """Asks on standard error and reads the answer from standard input. Only ``y`` and ``yes`` are consent."""
    print(f"{text.clean(question)} [y/N] ", end="", file=sys.stderr, flush=True)
    return sys.stdin.readline().strip().lower() in {"y", "yes"}


def can_confirm(command: str) -> bool:
    """Whether standard input is a terminal. Prints what to do if it is not."""
    if sys.stdin.isatty():
        return True
    print_error(f"{command} needs a confirmation, and standard input is not a terminal: add --yes")
    return False


def format_table(
    rows: Sequence[Mapping[str, Any]], columns: Mapping[str, str], *, empty: str, width: int | None = None
) -> str:
    """A table as kubectl prints it. ``columns`` maps headings to keys; ``empty`` replaces a table without rows.

    The widest columns are shortened until the table fits into ``width``.
    """
    if not rows:
        return empty
    cells = [list(columns), *([_format_cell(row.get(key)) for key in columns.values()] for row in rows)]
    widths = [max(measure(line[index]) for line in cells) for index in range(len(columns))]
    while width is not None and sum(widths) + 3 * (len(widths) - 1) > width and max(widths) > _MIN_COLUMN_WIDTH:
        widths[widths.index(max(widths))] -= 1
    cells = [list(map(fit_to_width, line, widths, strict=True)) for line in cells]
    return "\n".join(
        "   ".join(cell + " " * (width - measure(cell)) for cell, width in zip(line, widths, strict=True)).rstrip()
        for line in cells
    )


def align(rows: Iterable[tuple[str, str]], indent: str = "  ") -> list[str]:
    """Lines of a name and a description, with the descriptions in one column. A name can be empty."""
    cleaned = [(name, text.to_single_line(description)) for name, description in rows]
    width = max((len(name) for name, _ in cleaned), default=0)
    return [f"{indent}{name:<{width}}  {description}".rstrip() for name, description in cleaned]


# -- width


def read_size() -> os.terminal_size:
    """The size of the terminal. If standard output is not a terminal: 120 columns and 24 lines."""
    return shutil.get_terminal_size((120, 24))


def measure(line: str) -> int:
    """The columns that the line takes on a terminal."""
    if line.isascii():
        return len(line)
    return wcwidth.width(line)


def fit_to_width(line: str, columns: int) -> str:
    """The line with at most this width. A shortened line ends with an ellipsis."""
    if measure(line) <= columns:
        return line
    return f"{wrap(line, columns - 1)[0].rstrip()}{text.ELLIPSIS}"


def wrap(line: str, columns: int) -> list[str]:
    """The rows that a line takes on a terminal of this width."""
    rows = []
    row = ""
    width = 0
    for character in line.expandtabs():
        width += measure(character)
        if width > columns:
            rows.append(row)
            row = ""
            width = measure(character)
        row += character
    return [*rows, row]


def wrap_words(line: str, columns: int, max_rows: int | None = None) -> list[str]:
    """Like ``wrap``, but between words. A command in backticks stays on one row, however long it is."""
    rows: list[str] = []
    for gap, word in re.findall(r"( *)((?:`[^`]*`|\S)+)", line):
        if rows and measure(rows[-1] + gap + word) <= columns:
            rows[-1] += gap + word
        else:
            rows += [word] if word.startswith("`") else wrap(word, columns)
    if max_rows is not None and len(rows) > max_rows:
        rows[max_rows - 1 :] = [fit_to_width(" ".join(rows[max_rows - 1 :]), columns)]
    return rows


def split_command(line: str) -> list[str]:
    """The text before the command that ends the line, and that command if there is one."""
    return re.split(r"(?:^|(?<=: ))(?=(?:pullback|kubectl|helm|flux|argocd) )", line, maxsplit=1)


def format_seconds(seconds: float | None) -> str | None:
    return None if seconds is None else f"{seconds:.3f}s"


def format_weight(weight: float | None) -> str:
    return "unknown" if weight is None else f"{weight:g}%"


def _format_cell(value: Any) -> str:
    match value:
        case None | "":
            return "-"
        case bool():
            return "yes" if value else "no"
        case float():
            return f"{value:g}"
        case _:
            return text.to_single_line(str(value))


# -- output that changes while a command runs

_ENTER = "\x1b[?1049h\x1b[?25l\x1b[?7l"
"""The escape sequence that switches to the alternate screen, hides the cursor, and stops the wrapping of lines."""
_LEAVE = "\x1b[?7h\x1b[?25h\x1b[?1049l"
_BEGIN_FRAME = "\x1b[?2026h\x1b[H"
"""The escape sequence that begins a frame of synchronized output, and moves the cursor to the top left."""
_END_FRAME = "\x1b[J\x1b[?2026l"
"""The escape sequence that erases the rest of the screen, and ends a frame. Terminals that support synchronized output
show a frame only when it is complete."""
_END_LINE = "\x1b[K"
_CLEAR_LINE = "\r\x1b[K"
_DEFAULT_COLUMNS = 80


def is_terminal(stream: TextIO) -> bool:
    """Whether the stream is a terminal that can move its cursor."""
    return stream.isatty() and os.environ.get("TERM") != "dumb"


class Screen:
    """Redraws a text in place on standard output, and restores the previous content at the end."""

    def __enter__(self) -> Self:
        self._write(_ENTER)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._write(_LEAVE)

    def draw(self, lines: Sequence[str], size: os.terminal_size) -> None:
        """Replaces the content by the first lines that fit. Lines that are too long continue on the next row."""
        rows = [*wrap(text.clean(line), size.columns) for line in lines]
        self._write(_BEGIN_FRAME + "\r\n".join(row + _END_LINE for row in rows[: size.lines]) + _END_FRAME)

    @staticmethod
    def _write(output: str) -> None:
        sys.stdout.write(output)
        sys.stdout.flush()


class ProgressLine:
    """Shows what a command waits for, and for how long, in one line on standard error.

    Prints nothing if standard error is not a terminal. Other messages on standard error replace the line
    for a short time.
    """

    def __init__(self, message: str) -> None:
        self._message = message
        self._seconds = 0
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._run, name="progress", daemon=True)

    def __enter__(self) -> Self:
        if is_terminal(sys.stderr) and not is_captured():
            set_error_prefix(_CLEAR_LINE)
            self._draw()
            self._thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        if self._thread.is_alive():
            self._stopped.set()
            self._thread.join()
            set_error_prefix("")
            self._write(_CLEAR_LINE)

    def update(self, message: str) -> None:
        self._message = message
        if self._thread.is_alive():
            self._draw()

    def _run(self) -> None:
        while not self._stopped.wait(1.0):
            self._seconds += 1
            self._draw()

    def _draw(self) -> None:
        columns = os.get_terminal_size(sys.stderr.fileno()).columns or _DEFAULT_COLUMNS
        elapsed = f" ({self._seconds} s)"
        message = fit_to_width(text.to_single_line(self._message), max(10, columns - len(elapsed) - 1))
        self._write(f"{_CLEAR_LINE}{message}{elapsed}")

    @staticmethod
    def _write(output: str) -> None:
        sys.stderr.write(output)
        sys.stderr.flush()
