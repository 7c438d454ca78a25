"""Authentication of callers: several valid secrets, replaced files, and invalid headers."""

import base64
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from daemon.server.authentication import TokenAuthenticator, WebhookAuthenticator, webhook_password
from daemon.util.errors import ConfigurationError


def authenticator(folder: Path, *, anonymous: bool = False, **files: str) -> TokenAuthenticator:
    """Files are named ``bearer…`` or ``password…``."""
    for name, secret in files.items():
        (folder / name).write_text(secret)
    return TokenAuthenticator(
        bearer_files=[folder / name for name in files if name.startswith("bearer")],
        username="pullback",
        password_files=[folder / name for name in files if name.startswith("password")],
        anonymous=anonymous,
    )


def with_token_file(path: Path) -> TokenAuthenticator:
    return TokenAuthenticator(bearer_files=[path], username="", password_files=[], anonymous=False)


def basic(text: str | bytes) -> str:
    return "Basic " + base64.b64encode(text if isinstance(text, bytes) else text.encode()).decode()


def test_a_bearer_token_and_a_password_are_accepted(tmp_path: Path) -> None:
    callers = authenticator(tmp_path, bearer="token\n", password=" word \n")
    expected = {
        "Bearer token": True,
        "bearer token": True,
        "BEARER  token ": True,
        "Bearer word": False,
        "Bearer": False,
        "Bearer token\n": True,
        "Bearer TOKEN": False,
        "Token token": False,
        "token": False,
        basic("pullback:word"): True,
        basic("pullback: word "): False,
        basic("pullback:token"): False,
        basic("Pullback:word"): False,
        basic("pullback"): False,
        basic(":word"): False,
        "Basic": False,
        "Basic pullback:word": False,
        "": False,
    }
    assert {header: callers.accepts(header) for header in expected} == expected


def test_a_password_can_contain_colons_and_any_letter(tmp_path: Path) -> None:
    assert authenticator(tmp_path, password="a:b:ü\n").accepts(basic("pullback:a:b:ü"))


@pytest.mark.parametrize(
    "header",
    ["Basic é", "Basic \udce9", "Bearer \udce9", "Basic ====", "Basic " + "A" * 5, basic(b"\xff\xfe:x"), "\udc80"],
)
def test_a_header_that_is_not_valid_text_is_refused_without_an_error(header: str, tmp_path: Path) -> None:
    assert authenticator(tmp_path, bearer="token", password="word").accepts(header) is False


@settings(suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(st.text())
def test_random_headers_are_refused(tmp_path: Path, header: str) -> None:
    callers = authenticator(tmp_path, bearer="a-long-token-nobody-guesses", password="a-long-password-nobody-guesses")
    flagger = WebhookAuthenticator(secret_files=[tmp_path / "bearer"], anonymous=False)
    headers = (header, f"Basic {header}", f"Bearer {header}", basic(header.encode(errors="replace")))
    assert [callers.accepts(one) for one in headers] == [False] * 4
    assert [flagger.authenticate(one) for one in headers] == [None] * 4


def test_all_files_are_valid_and_a_replaced_file_is_read_again(tmp_path: Path) -> None:
    callers = authenticator(tmp_path, bearer_old="old", bearer_new="new")
    assert [callers.accepts(f"Bearer {token}") for token in ("old", "new", "newer")] == [True, True, False]

    (tmp_path / "next").write_text("newer")
    (tmp_path / "next").replace(tmp_path / "bearer_old")
    assert [callers.accepts(f"Bearer {token}") for token in ("old", "new", "newer")] == [False, True, True]


def test_a_secret_is_read_again_when_kubernetes_replaces_its_symbolic_link(tmp_path: Path) -> None:
    for version in ("v1", "v2"):
        (tmp_path / version).mkdir()
        (tmp_path / version / "token").write_text(version)
    (tmp_path / "..data").symlink_to("v1")
    (tmp_path / "token").symlink_to("..data/token")
    callers = with_token_file(tmp_path / "token")
    assert callers.accepts("Bearer v1")

    (tmp_path / "..tmp").symlink_to("v2")
    (tmp_path / "..tmp").replace(tmp_path / "..data")
    assert [callers.accepts("Bearer v1"), callers.accepts("Bearer v2")] == [False, True]


@pytest.mark.parametrize("broken", [None, b"", b" \n", b"\xff\xfe"])
def test_while_a_file_is_unreadable_its_last_secret_stays_valid(broken: bytes | None, tmp_path: Path) -> None:
    callers = authenticator(tmp_path, bearer="good")
    assert callers.accepts("Bearer good")
    if broken is None:
        (tmp_path / "bearer").unlink()
    else:
        (tmp_path / "bearer").write_bytes(broken)
    assert [callers.accepts(one) for one in ("Bearer good", "Bearer", "Bearer ")] == [True, False, False]


@pytest.mark.parametrize("content", [None, "", " \n"])
def test_a_configured_file_without_a_secret_is_an_error(content: str | None, tmp_path: Path) -> None:
    path = tmp_path / "token"
    if content is not None:
        path.write_text(content)
    callers = with_token_file(path)
    with pytest.raises(ConfigurationError, match="token: expected a readable file with a secret in it"):
        callers.validate()
    assert [callers.accepts(one) for one in ("Bearer ", "Bearer", "", "Basic Og==")] == [False] * 4


def test_without_secrets_only_anonymous_access_is_possible(tmp_path: Path) -> None:
    closed, anonymous = authenticator(tmp_path), authenticator(tmp_path, anonymous=True)
    assert (closed.has_secrets, closed.accepts("Bearer x")) == (False, False)
    assert (anonymous.has_secrets, anonymous.accepts("")) == (False, True)


def test_the_representation_contains_no_secret(tmp_path: Path) -> None:
    callers = authenticator(tmp_path, bearer="sesame")
    assert callers.accepts("Bearer sesame")
    assert "sesame" not in f"{callers!r} {vars(callers)!r}"


# -- Flagger's webhooks

SECRET = "0123456789abcdef0123456789abcdef"


def webhooks(folder: Path, *secrets: str) -> WebhookAuthenticator:
    files = []
    for number, secret in enumerate(secrets):
        files.append(folder / f"secret-{number}")
        files[-1].write_text(secret + "\n")
    return WebhookAuthenticator(secret_files=files, anonymous=False)


def test_the_password_is_what_openssl_prints() -> None:
    """``printf shop | openssl dgst -sha256 -hmac SECRET``"""
    assert webhook_password(SECRET, "shop") == "9d3526670e9bc489f394e013e15f532b1c7d09270cc6dd8c5fa73b8b01db8b75"


def test_a_password_is_only_valid_for_its_namespace(tmp_path: Path) -> None:
    flagger = webhooks(tmp_path, SECRET)
    shop, other = (webhook_password(SECRET, one) for one in ("shop", "other"))
    expected = {
        basic(f"shop:{shop}"): "shop",
        basic(f"other:{other}"): "other",
        basic(f"shop:{other}"): None,
        basic(f"shop:{shop.upper()}"): None,
        basic(f"shop:{SECRET}"): None,
        basic(f"pullback:{SECRET}"): None,
        basic(f":{webhook_password(SECRET, '')}"): None,
        f"Bearer {SECRET}": None,
        f"Bearer {shop}": None,
        "": None,
    }
    assert {header: flagger.authenticate(header) for header in expected} == expected


def test_new_passwords_use_the_first_secret_and_those_of_the_second_stay_valid(tmp_path: Path) -> None:
    new, old = SECRET, SECRET[::-1]
    flagger = webhooks(tmp_path, new, old)
    assert flagger.password("shop") == webhook_password(new, "shop")
    passwords = [webhook_password(one, "shop") for one in (new, old, "x" * 32)]
    assert [flagger.accepts("shop", one) for one in passwords] == [True, True, False]


def test_a_short_secret_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(ConfigurationError, match="secret-0: expected a secret of at least 32 characters, got 31"):
        webhooks(tmp_path, SECRET[:31]).validate()
    webhooks(tmp_path, SECRET).validate()
    assert SECRET not in f"{webhooks(tmp_path, SECRET)!r} {vars(webhooks(tmp_path, SECRET))!r}"
