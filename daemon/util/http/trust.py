"""Pullback accepts the certificates that kubectl, Prometheus and curl accept.

Python's default also refuses an authority without the extension keyUsage, and ``openssl req -x509`` makes such a one.
The chain, the validity and the host name are still verified.
"""

import functools
import pathlib
import ssl


def create_context(
    ca_file: pathlib.Path | None = None, *, ca_data: str | None = None, purpose: ssl.Purpose = ssl.Purpose.SERVER_AUTH
) -> ssl.SSLContext:
    """Creates a TLS context that verifies certificates as kubectl does. Without an authority, a client trusts those of
    the system. Raises OSError."""
    context = ssl.create_default_context(purpose, cafile=ca_file, cadata=ca_data)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


@functools.cache
def system_context() -> ssl.SSLContext:
    """The TLS context with the authorities of the system, whose files are read only once. Connectors need it, because
    ``SSL_CERT_FILE`` can name a private authority too."""
    return create_context()
