"""No text reaches the terminal with control characters, whichever command prints it."""

import pytest

from daemon.cli.output import terminal


@pytest.mark.parametrize("write", [terminal.print_text, terminal.print_error, terminal.print_warning])
def test_escape_sequences_are_not_printed(write, capsys):
    write("denied\x1b]0;owned\x07\x1b[2J\u202e\u009b31m")

    printed = "".join(capsys.readouterr())
    assert "denied" in printed
    assert printed.removesuffix("\n").isprintable()
