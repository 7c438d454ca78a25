"""A TLS certificate for servers in tests, from an authority as people make it with openssl."""

import subprocess
from pathlib import Path

import pytest

_REQUEST = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes")


@pytest.fixture
def certificate(tmp_path: Path) -> Path:
    """Create a certificate for 127.0.0.1, followed by its authority. ``key.pem`` in its directory contains the key.

    The authority lacks the extension keyUsage, which Python requires by default and Go programs do not.
    """
    for arguments in (
        "-subj /CN=authority -keyout authority-key.pem -out authority.pem",
        (
            "-subj /CN=localhost -keyout key.pem -out cert.pem -CA authority.pem -CAkey authority-key.pem "
            "-addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
        ),
    ):
        subprocess.run([*_REQUEST, *arguments.split()], cwd=tmp_path, check=True, capture_output=True)
    certificate = tmp_path / "cert.pem"
    certificate.write_bytes(certificate.read_bytes() + (tmp_path / "authority.pem").read_bytes())
    return certificate
