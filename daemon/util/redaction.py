"""Removes secrets from texts: from logs, events and manifests of pods, and from the output of checks.

A text must be redacted before it is truncated, because the patterns do not recognise a part of a secret. They cannot
recognise every secret either: applications must not log secrets.

Texts can be large and can come from anybody, so the time is limited. All patterns are RE2 patterns, which need time in
proportion to the length of a line. Lines are truncated, the event loop runs other tasks between them, and a text that
takes too long is discarded.
"""

import asyncio
import functools
import re
from collections.abc import Iterable, Sequence

from daemon.util import errors
from daemon.util.parsing.patterns import Pattern

MAX_LINE_LENGTH = 8192
"""The most characters of a line that are kept."""

REDACTED = "[redacted]"

_CHARACTERS_PER_SLICE = 16_384
"""After this number of characters, which take some milliseconds, the event loop runs other tasks."""

_NAMES = (
    "passw(?:or)?d|passphrase|pwd|secret|token|credentials?|api[_-]?key|access[_-]?key|private[_-]?key|signing[_-]?key"
    "|account[_-]?key|[_-]pass|(?-i:[a-z0-9]Pass)|encryption[_-]?key|session[_-]?id|client[_-]?secret|connection[_-]?string"
)
_SUFFIX = r"(?:[_-]?(?:key|value|id|hash|data|text|v?\d{1,4}))?"
_SHELL_NAMES = "PASSW(?:OR)?D|PASSPHRASE|PWD|SECRET|TOKEN|CREDENTIAL|API_?KEY|ACCESS_?KEY|PRIVATE_?KEY"
# A value in quotes or in escaped quotes, a number, or everything up to the next space.
_VALUE = (
    r"""(?:"(?P<secret_1>(?:[^"\\]|\\.)+)|'(?P<secret_2>(?:[^'\\]|\\.)+)|(?P<secret_3>\\+"[^"]*)"""
    r"""|(?P<secret_4>-?\d+)(?:[,}\]\s]|$)|(?P<secret_5>[^\s"'\\][^\s"']*))"""
)
# A word that looks random: "token is expired" does not change, "token is a8f3k2l9" is redacted.
_RANDOM = r"[A-Za-z_.-]*\d[^\s\"']{5,}|[^\s\"']{5,}\d[^\s\"']*|[^\s\"']{20,}"

_TOKEN_FORMATS = (
    r"(?:AKIA|ASIA|AROA|AIDA|ABIA|ACCA)[A-Z0-9]{16}\b|ABSK[A-Za-z0-9+/=]{40,}",  # Amazon
    r"LTAI[A-Za-z0-9]{16,}|AKID[A-Za-z0-9]{32}",  # Alibaba, Tencent
    r"AIza[A-Za-z0-9_-]{35}|ya29\.[A-Za-z0-9_-]{16,}|GOCSPX-[A-Za-z0-9_-]{16,}",  # Google
    r"gh[opsur]_[A-Za-z0-9]{20,}|github_pat_[A-Za-z0-9_]{20,}",
    r"gl(?:pat|dt|rt|cbt|ptt|ft|imt|agent|soat|oas|ffct)-[A-Za-z0-9_.-]{16,}",  # GitLab
    r"ATATT3[A-Za-z0-9_=-]{16,}|ATBB[A-Za-z0-9_=-]{24,}",  # Atlassian, Bitbucket
    r"npm_[A-Za-z0-9]{30,}|pypi-[A-Za-z0-9_-]{16,}|rubygems_[a-f0-9]{32,}|cio[A-Za-z0-9]{32}\b|oy2[a-z0-9]{43}\b",
    r"dckr_[po]at_[A-Za-z0-9_-]{16,}|AKCp[A-Za-z0-9]{32,}|cmVmd[A-Za-z0-9]{40,}",  # Docker Hub, Artifactory
    r"hf_[A-Za-z0-9]{16,}|api_org_[A-Za-z0-9]{16,}|pplx-[A-Za-z0-9]{32,}|gsk_[A-Za-z0-9]{32,}|r8_[A-Za-z0-9]{32,}",
    r"[rs]k[-_][A-Za-z0-9_-]{16,}|whsec_[A-Za-z0-9+/=]{16,}|sq0(?:atp|csp)-[A-Za-z0-9_-]{16,}",  # Stripe, Square
    r"SG\.[A-Za-z0-9_=-]{8,}(?:\.[A-Za-z0-9_=-]+)*|xkeysib-[a-f0-9]{32,}[A-Za-z0-9-]*",  # SendGrid, Brevo
    r"key-[a-f0-9]{32}\b|[a-f0-9]{32}-us\d{1,2}\b|SK[a-f0-9]{32}\b",  # Mailgun, Mailchimp, Twilio
    r"xox[abeoprs]-[A-Za-z0-9-]{10,}|xapp-[A-Za-z0-9-]{10,}|\d{8,10}:AA[A-Za-z0-9_-]{32,}",  # Slack, Telegram
    r"hv[bsr]\.[A-Za-z0-9_-]{20,}|[A-Za-z0-9]{14}\.atlasv1\.[A-Za-z0-9_=-]{40,}",  # Vault, Terraform
    r"do[opr]_v1_[a-f0-9]{32,}|dapi[a-f0-9]{32}|dp\.[a-z]{2,5}\.[A-Za-z0-9._-]{32,}|tskey-[A-Za-z0-9-]{16,}",
    r"gl(?:c|sa)_[A-Za-z0-9+/=_]{32,}|eyJrIjoi[A-Za-z0-9+/=]{30,}|NR(?:AK|II|JS|AL)-[A-Za-z0-9-]{16,}",
    r"sntry[su]_[A-Za-z0-9+/=_]{32,}|dt0[cs]\d\d\.[A-Z0-9]{8,}\.[A-Z0-9]{32,}",  # Sentry, Dynatrace
    r"shp(?:at|ca|pa|ss)_[A-Fa-f0-9]{32}|pscale_[a-z]{2,5}_[A-Za-z0-9_.=-]{32,}|sbp_[a-f0-9]{40}|PMAK-[a-f0-9-]{32,}",
    r"pul-[a-f0-9]{40}|lin_api_[A-Za-z0-9]{32,}|ntn_[A-Za-z0-9]{32,}|figd_[A-Za-z0-9_-]{32,}|HRKU-[A-Za-z0-9_-]{32,}",
    r"AGE-SECRET-KEY-1[A-Z0-9]{58}|ops_eyJ[A-Za-z0-9+/=]{32,}|sha256~[A-Za-z0-9_-]{43}",  # age, 1Password, OpenShift
)
"""Tokens with a known format. The lengths are lower bounds, because new tokens can be longer."""

DEFAULT_PATTERNS: tuple[str, ...] = (
    r"""(?i)\bauthorization\\*["']?\s{0,3}[:=]\s{0,3}\[?(?:\\*["'])?(?P<secret>[^"']+)""",
    r"""(?i)\bcookie\\*["']?\s{0,3}[:=]\s{0,3}\[?(?:\\*["'])?(?P<secret>[^"']+)""",
    r"(?i)\bbearer\s{1,3}(?P<secret>[A-Za-z0-9._~+/=-]{6,})",
    r"(?i)\bbasic\s{1,3}(?P<secret>[A-Za-z0-9+/=]{12,})",
    r"(?:^|[^A-Za-z0-9_-])(?P<secret>eyJ[A-Za-z0-9_-]{6,}\.[A-Za-z0-9_-]{2,}(?:\.[A-Za-z0-9_-]*)?)",
    rf"\b(?:{'|'.join(_TOKEN_FORMATS)})",
    r"""(?i)[?&](?:x-amz-)?sig(?:nature)?=(?P<secret>[^\s&"']+)""",
    r"hooks\.slack\.com/[a-z]{1,16}/(?P<secret>[A-Za-z0-9/_-]{8,})",
    r"discord(?:app)?\.com/api/webhooks/(?P<secret>[A-Za-z0-9/_-]{8,})",
    r"""\.webhook\.office\.com/(?P<secret>[^\s"']{8,})""",
    r"""://(?P<secret>[^\s/"'<>]+)@""",
    # password=…, "token": "…", apiKey: … Within other names only in upper case, as in environment variables.
    rf"""(?i)(?:{_NAMES}){_SUFFIX}\\*["']?\s{{0,8}}(?:=>|[:=])\s{{0,8}}{_VALUE}""",
    rf"(?:{_SHELL_NAMES})[A-Z0-9_]+={_VALUE}",
    rf"""(?i)(?:{_NAMES}){_SUFFIX}["']?\s+(?:is|was)\s+["']?(?P<secret>{_RANDOM})""",
    # --db-password …, and short options for the password of well-known programs.
    rf"""(?i)(?:^|[^\w-])--?[\w-]*(?:{_NAMES})\s{{1,3}}["']?(?P<secret>[^\s"'-][^\s"']*)""",
    r"""\b(?:mysql|mariadb).*?\s-p["']?(?P<secret>[^\s"']+)""",
    r"""\b(?:login|sshpass|mongo).*?\s-p\s*["']?(?P<secret>[^\s"']+)""",
    r"""\bredis-cli.*?\s-a\s*["']?(?P<secret>[^\s"']+)""",
    r"""\bcurl.*?\s(?:-u|--user[\s=])\s*["']?(?P<secret>[^\s"']+)""",
    # -pSECRET of any other program, but not -p8080:80, -port=80 and -parallel.
    r"""(?:^|\s)-p(?P<secret>[A-Z][^\s"']{3,}|[a-z][A-Za-z_.-]*[0-9@!#$%^&*+~][^\s"']*)""",
)
"""The built-in patterns of secrets. If a pattern has groups whose name begins with ``secret``, only these groups are
replaced, else the whole match."""

_ESCAPE_SEQUENCES = re.compile(r"\x1b\[[0-9;?]{0,32}[ -/]{0,8}[@-~]")
_CONTROL_CHARACTERS = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]")
_DELIMITER = re.compile(r"[\s,;&\"'}\])]")
_SAMPLE_VALUE = "x0x0x0x0x0x0"


class RedactionTimeoutError(Exception):
    """The text could not be redacted in time and must be discarded."""


class Redactor:
    """Applies patterns to each line, after removing private keys."""

    def __init__(self, patterns: Sequence[Pattern]) -> None:
        self._patterns = tuple(patterns)

    def redact(self, text: str) -> str:
        """Redacts a short text."""
        return "\n".join(
            map(self._redact_line, hide_private_keys(remove_control_characters(text).split("\n"), headless=False))
        )

    async def redact_long(self, text: str, *, deadline: float, headless: bool = False) -> str:
        """Redacts a text of any length. ``headless`` means that its beginning was cut off.

        Raises RedactionTimeoutError after ``deadline``, a time of the event loop.
        """
        loop = asyncio.get_running_loop()
        lines: list[str] = []
        characters = 0
        for line in hide_private_keys(remove_control_characters(text).split("\n"), headless=headless):
            if loop.time() > deadline:
                raise RedactionTimeoutError("redaction took too long")
            lines.append(self._redact_line(line))
            characters += len(line)
            if characters > _CHARACTERS_PER_SLICE:
                characters = 0
                await asyncio.sleep(0)
        return "\n".join(lines)

    def redact_value(self, name: str, value: str) -> str:
        """Redacts the value of a variable, header or option. If the name indicates a secret, it replaces the whole
        value."""
        if any(pattern.is_found_in(name) for pattern in self._patterns):
            return REDACTED
        if self._redact_line(f"{name}={_SAMPLE_VALUE}").endswith(REDACTED):
            return REDACTED
        prefix = f"{name}="
        redacted = self.redact(prefix + value)
        return redacted.removeprefix(prefix) if redacted.startswith(prefix) else REDACTED

    def _redact_line(self, line: str) -> str:
        kept, cut = _truncate_line(line)
        for pattern in self._patterns:
            kept = pattern.replace(kept, REDACTED, group="secret")
        return f"{kept} ... cut: {cut} more characters ..." if cut else kept


def remove_control_characters(text: str) -> str:
    """Removes control characters, colours and invalid UTF-8, which a ConfigMap or a terminal does not accept."""
    lines = _ESCAPE_SEQUENCES.sub("", text).replace("\r\n", "\n").replace("\r", "\n")
    return _CONTROL_CHARACTERS.sub("", lines).encode(errors="replace").decode()


def compile_patterns(patterns: Iterable[str]) -> tuple[Pattern, ...]:
    """Compiles patterns of secrets. Raises ConfigurationError for an invalid one, and for one that matches the empty
    text."""
    compiled = []
    for text in patterns:
        try:
            pattern = Pattern(text)
        except ValueError as error:
            raise errors.ConfigurationError(f"evidence.redact: {error}") from error
        if pattern.is_found_in(""):
            raise errors.ConfigurationError(f"evidence.redact: {text!r} matches the empty text and would redact all")
        compiled.append(pattern)
    return tuple(compiled)


def _truncate_line(line: str) -> tuple[str, int]:
    """The beginning of a line, and the number of removed characters. It ends between two words, if possible."""
    if len(line) <= MAX_LINE_LENGTH:
        return line, 0
    earliest = MAX_LINE_LENGTH - 1024
    ends = [found.start() for found in _DELIMITER.finditer(line, earliest, MAX_LINE_LENGTH)]
    end = ends[-1] if ends else earliest
    return line[:end], len(line) - end


# -- private keys in PEM format, the only secrets with several lines

_LABEL = r"(?:[A-Z0-9]{1,16} ){0,3}PRIVATE KEY(?: BLOCK)?-----"
_BEGIN = re.compile(f"-----BEGIN {_LABEL}")
_END = re.compile(f"-----END {_LABEL}")
_BASE64 = re.compile(r"[A-Za-z0-9+/=]+[\"',\\]{0,3}")
_MAX_KEY_LINES = 200
"""The most lines that a private key can have. An RSA key of 16384 bits has 199."""
_MIN_BODY_LENGTH = 16
"""A line with this number of base64 characters belongs to a key if it is next to its first or last line."""
_MIN_HEADLESS_BODY_LENGTH = 40
"""At the start of a text whose beginning was cut off, a line with this number of base64 characters belongs to a key."""


def hide_private_keys(lines: list[str], *, headless: bool) -> list[str]:
    """Replaces private keys, also if only a part of a key is left.

    With ``headless``, the text can begin within a key, so its first lines are replaced if they look like one.
    """
    kept: list[str] = []
    rest = _hide_first_lines(lines) if headless else list(lines)
    index = 0
    while index < len(rest):
        line = rest[index]
        begin = _BEGIN.search(line)
        end = _END.search(line)
        if end and (begin is None or end.start() < begin.start()):
            # Handles all ends before the first beginning together. One search for each would take quadratic time.
            before = len(line) if begin is None else begin.start()
            ends = [one.end() for one in _END.finditer(line) if one.start() < before]
            for _ in ends:
                _remove_body_before_end(kept)
            rest[index] = REDACTED + line[ends[-1] :]
        elif begin and (end := _END.search(line, begin.end())):
            rest[index] = line[: begin.start()] + REDACTED + line[end.end() :]
        elif begin:
            kept.append(line[: begin.start()] + REDACTED)
            index = _skip_key(rest, index + 1)
        else:
            kept.append(line)
            index += 1
    return kept


def _hide_first_lines(lines: list[str]) -> list[str]:
    length = 0
    while length < len(lines) and _is_body(lines[length], _MIN_HEADLESS_BODY_LENGTH):
        length += 1
    return [REDACTED, *lines[length:]] if length else list(lines)


def _remove_body_before_end(kept: list[str]) -> None:
    """Removes the lines of a key whose first line is missing. The last line of a key can be short."""
    removed = 0
    while kept and removed < _MAX_KEY_LINES - 1 and _is_body(kept[-1], _MIN_BODY_LENGTH if removed else 1):
        kept.pop()
        removed += 1


def _skip_key(rest: list[str], start: int) -> int:
    """The index of the first line after a key whose second line is at ``start``. Keeps the text after its end."""
    for index in range(start, min(len(rest), start + _MAX_KEY_LINES)):
        if end := _END.search(rest[index]):
            rest[index] = rest[index][end.end() :]
            return index if rest[index].strip() else index + 1
    index = start
    while index < len(rest) and _is_body(rest[index], _MIN_BODY_LENGTH):
        index += 1
    return index


def _is_body(line: str, min_length: int) -> bool:
    # A logger can add a prefix to each line, so only the last word counts.
    words = line.rsplit(maxsplit=1)
    return bool(words) and len(words[-1]) >= min_length and _BASE64.fullmatch(words[-1]) is not None


def redact_known_secrets(text: str) -> str:
    """Redacts a short text with the default patterns, for code that has no settings."""
    return _build_default_redactor().redact(text)


@functools.cache
def _build_default_redactor() -> Redactor:
    return Redactor(compile_patterns(DEFAULT_PATTERNS))
