"""Entry point of the command line: parses the arguments, runs one command and returns its exit code."""

import os
import sys
from collections.abc import Sequence

from daemon.cli import parser
from daemon.cli.output import terminal
from daemon.cli.words import normalize, split_name
from daemon.util import errors

# Only the completion needs it.
lazy from daemon.cli.commands import completion

SUCCESS = 0
FAILURE = 1
USAGE_ERROR = 2
INTERRUPTED = 130
COMPLETE = "__complete"
"""The command that completion scripts call. Users do not call it, so the parser does not know it."""


def main(words: Sequence[str] | None = None) -> int:
    """Runs one command. ``words`` are the arguments; default: those of the process."""
    words = sys.argv[1:] if words is None else words
    if words[:1] == [COMPLETE]:
        return completion.print_names(words[1:])

    terminal.tolerate_encoding()
    root = parser.build_parser()
    options = root.parse_args(normalize(words))
    split_name(root, options)
    if not hasattr(options, "run"):
        root.print_help(sys.stderr)
        return USAGE_ERROR

    try:
        code: int = options.run(options)
    except errors.ConfigurationError as error:
        terminal.print_error(str(error))
        return USAGE_ERROR
    except errors.PullbackError as error:
        terminal.print_error(str(error))
        return FAILURE
    except KeyboardInterrupt:
        return INTERRUPTED
    except BrokenPipeError:
        # The reader (head, less) has closed the pipe. Python would report it again when it flushes standard output.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return SUCCESS
    return code
