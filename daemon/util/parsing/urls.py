"""Splits URLs that people have written into their objects."""

import re
from urllib.parse import SplitResult

_PARTS = re.compile(r"(?:([^:/?#]+):)?(?://([^/?#]*))?([^?#]*)\??([^#]*)#?(.*)", re.DOTALL)
"""The expression of RFC 3986, appendix B. It matches every text."""


def split_url(url: str) -> SplitResult:
    """Splits any text into the parts of a URL. ``urlsplit`` raises an error for a placeholder such as
    ``http://[loadtester]/``."""
    (parts,) = _PARTS.findall(url)[:1]
    return SplitResult(*parts)
