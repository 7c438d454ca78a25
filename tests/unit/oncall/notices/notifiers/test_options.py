"""Validation of the configured channels, and helpers of the notifiers."""

import datetime
from pathlib import Path
from typing import Any

import pytest

from daemon.model.notice import Fact
from daemon.oncall.notices import notifiers
from daemon.oncall.notices.notifiers import delivery
from daemon.settings.fields import Secret
from daemon.util import errors
from daemon.util.http import http_responses
from daemon.util.parsing import text


@pytest.fixture
def secret(tmp_path: Path) -> Path:
    path = tmp_path / "secret"
    path.write_text("s3cret\n", "utf-8")
    return path


def entries(secret: Path) -> dict[str, dict[str, Any]]:
    return {
        "slack": {"kind": "slack", "token_file": str(secret), "channel": "C0DEPLOYS"},
        "pagerduty": {"kind": "pagerduty", "routing_key_file": str(secret)},
        "opsgenie": {"kind": "opsgenie", "api_key_file": str(secret)},
        "operations": {"kind": "jira-service-management", "api_key_file": str(secret)},
        "webhook": {"kind": "webhook", "url": "https://machine.example/hook"},
        "events": {"kind": "kubernetes-events"},
    }


def told(channels: Any) -> str:
    with pytest.raises(errors.ConfigurationError) as caught:
        notifiers.validate(channels)
    return str(caught.value)


def test_the_required_options_are_valid(secret: Path) -> None:
    notifiers.validate(entries(secret))
    notifiers.validate({})


def test_kinds_are_found(secret: Path) -> None:
    kinds = notifiers.find_kinds()
    for entry in entries(secret).values():
        options = {name: value for name, value in entry.items() if name != "kind"}
        assert kinds[entry["kind"]].Options.model_validate(options).model_fields_set == set(options)


KINDS = f"expected one of {', '.join(sorted(notifiers.find_kinds()))}"


@pytest.mark.parametrize(
    ("entry", "expected"),
    [
        ({"kind": "telegram"}, f"notices.channels.it.kind: {KINDS}, got 'telegram'"),
        ({}, f"notices.channels.it.kind: {KINDS}"),
        ({"kind": None}, f"notices.channels.it.kind: {KINDS}, got None"),
        ([], "notices.channels.it: expected kind and its options, got list"),
        ({"kind": "kubernetes-events", "x": 1}, "notices.channels.it.x: no such option; existing options: labels,"),
        (
            {"kind": "webhook", "url": "https://x.example", "ur": 1},
            "notices.channels.it.ur: no such option; existing options: labels, namespaces, secret_file, severities,",
        ),
        ({"kind": "pagerduty"}, "notices.channels.it.routing_key_file: Field required"),
        ({"kind": "webhook"}, "notices.channels.it.kind: expected exactly one of url, url_file"),
    ],
)  # fmt: skip
def test_an_invalid_option_is_named(entry: Any, expected: str) -> None:
    assert expected in told({"it": entry})


@pytest.mark.parametrize(
    ("kind", "field", "value"),
    [
        ("slack", "channel", ""),
        ("slack", "channel", "two words"),
        ("slack", "mention", "@here"),
        ("slack", "mention", "<!here> all of you"),
        ("slack", "api_url", "slack.com/api"),
        ("slack", "buttons", {}),
        ("slack", "buttons", {"app_token_file": "/missing", "users": {}}),
        ("slack", "timeout", 0),
        ("slack", "timeout", "soon"),
        ("slack", "timeout", "2m"),
        ("slack", "timeout", True),
        ("slack", "timeout", float("nan")),
        ("pagerduty", "url", "ftp://events.example"),
        ("pagerduty", "resolve", "perhaps"),
        ("opsgenie", "responders", [{"type": "team"}]),
        ("opsgenie", "responders", [{"type": "team", "name": "a", "id": "b"}]),
        ("opsgenie", "responders", [{"type": "crowd", "name": "a"}]),
        ("opsgenie", "tags", [""]),
        ("webhook", "url", "http://"),
        ("webhook", "url", "https://machine.example:99999/"),
        ("webhook", "url", "https://machine.example/a b"),
        ("webhook", "url", "https://machine.example/#x"),
        ("webhook", "url", "https://[::1"),
    ],
)
def test_an_invalid_value_is_named_with_its_field(kind: str, field: str, value: Any, secret: Path) -> None:
    assert told({"it": {**entries(secret)[kind], field: value}}).startswith(f"notices.channels.it.{field}")


@pytest.mark.parametrize(
    ("kind", "field", "value"),
    [
        ("slack", "mention", "<!subteam^S0123> <@U0123>"),
        ("slack", "mention", "<!here>"),
        ("slack", "channel", "#deploys"),
        ("slack", "timeout", "500ms"),
        ("slack", "timeout", "5s"),
        ("slack", "timeout", 5),
        ("opsgenie", "responders", [{"type": "user", "username": "a@b.example"}]),
        ("webhook", "url", "http://127.0.0.1:8080/x?y=z"),
    ],
)
def test_valid_values(kind: str, field: str, value: Any, secret: Path) -> None:
    notifiers.validate({"it": {**entries(secret)[kind], field: value}})


@pytest.mark.parametrize(
    ("person", "user"),
    [
        ("ada", "ada@example.com"),
        ("U012AB3CD", ""),
        ("U012AB3CD", "ada,bob"),
        ("U012AB3CD", "ada\r\nImpersonate-Group: system:masters"),
        ("U012AB3CD", "system:admin"),
        ("U012AB3CD", "system:serviceaccount:kube-system:default"),
    ],
)
def test_a_button_user_is_a_person(person: str, user: str, secret: Path) -> None:
    def channels(users: dict[str, str]) -> Any:
        return {"it": {**entries(secret)["slack"], "buttons": {"app_token_file": str(secret), "users": users}}}

    assert told(channels({person: user})).startswith("notices.channels.it.buttons.users")
    notifiers.validate(channels({"U012AB3CD": "ada@example.com"}))


def test_an_invalid_url_is_not_quoted() -> None:
    assert "hush" not in told({"it": {"kind": "webhook", "url": "hooks.example/hush"}})


def test_a_url_in_a_file_is_validated_and_not_quoted(tmp_path: Path) -> None:
    path = tmp_path / "url"
    path.write_text("hooks.example/hush\n", "utf-8")
    said = told({"it": {"kind": "webhook", "url_file": str(path)}})
    assert said == f"notices.channels.it.url_file: {path}: expected a readable file with an http or https URL in it"
    path.write_text("https://hooks.example/hush\n", "utf-8")
    notifiers.validate({"it": {"kind": "webhook", "url_file": str(path)}})


def test_all_problems_are_reported_together(secret: Path) -> None:
    lines = told({"a": {"kind": "x"}, "b": {**entries(secret)["slack"], "channel": "", "y": 1}}).splitlines()

    assert [line.split(":")[0].strip() for line in lines] == [
        "notices.channels.a.kind", "notices.channels.b.channel", "notices.channels.b.y",
    ]  # fmt: skip


@pytest.mark.parametrize(
    "content", [None, b"", b" \n ", b"two\nlines", b"\xff\xfe", "schl\u00fcssel".encode(), b"a\x00b"]
)
def test_an_invalid_secret_is_a_configuration_error(content: bytes | None, tmp_path: Path) -> None:
    path = tmp_path / "key"
    if content is not None:
        path.write_bytes(content)

    said = told({"it": {"kind": "pagerduty", "routing_key_file": str(path)}})

    assert said == (
        f"notices.channels.it.routing_key_file: {path}: "
        "expected a readable file with a secret in it: one line of printable ASCII"
    )


def test_a_replaced_secret_is_read_again(tmp_path: Path) -> None:
    path = tmp_path / "key"
    path.write_text("one", "utf-8")
    secret = Secret(path)
    path.write_text("another", "utf-8")
    assert secret.read() == "another"
    path.unlink()
    assert secret.read() == "another"
    path.write_text("a third", "utf-8")
    assert secret.read() == "a third"
    assert "third" not in repr(secret)


NOW = datetime.datetime(2026, 5, 1, 12, 0, tzinfo=datetime.UTC)


@pytest.mark.parametrize(
    ("said", "seconds"),
    [
        ("Fri, 01 May 2026 12:01:00 GMT", 60),
        ("Fri, 01 May 2026 12:01:00", 60),
        ("Friday, 01-May-26 12:01:00 GMT", 60),
        ("Fri, 01 May 2026 11:00:00 GMT", 1),
        ("\u00b2", 30),
        ("5", 5),
        ("", 30),
    ],
)
def test_retry_after(said: str, seconds: float) -> None:
    assert http_responses.retry_after({"Retry-After": said}, NOW) == seconds


class StoppedClock:
    def now(self) -> datetime.datetime:
        return NOW


def test_errors_by_status() -> None:
    for status in range(300, 600):
        passing = status >= 500 or status in {408, 425}
        expected = errors.RateLimited if status == 429 else errors.Unavailable if passing else errors.Rejected
        assert type(http_responses.error_for_status("x", status, {}, StoppedClock())) is expected, status


def test_the_longest_secret_is_removed_first() -> None:
    assert http_responses.hide("abcdef abc", ["abc", "abcdef", ""]) == "*** ***"


@pytest.mark.parametrize("limit", range(2, 30))
def test_truncated_texts_have_the_requested_length(limit: int) -> None:
    long = "aü😀" * 20
    assert text.utf16_length(text.truncate(long, limit)) <= limit
    assert len(text.truncate_bytes(long, limit + 2).encode()) <= limit + 2
    assert text.truncate("short", 5) == "short"


def test_shortened_keys_stay_different() -> None:
    one, other = (delivery.shorten_key("k" * 300 + end, 255) for end in "ab")

    assert len(one) == 255
    assert one != other
    assert delivery.shorten_key("k" * 255, 255) == "k" * 255


def test_facts_without_a_name() -> None:
    assert delivery.to_mapping([Fact(" ", "x"), Fact("a\nb", "y")], 10) == {"-": "x", "a b": "y"}


@pytest.mark.parametrize(("asked", "kept"), [(float("inf"), 3600), (float("nan"), 0), (1e300, 3600), (-1, 0), (7, 7)])
def test_the_retry_delay_is_at_most_an_hour(asked: float, kept: float) -> None:
    assert errors.RateLimited("slow down", asked).retry_after == kept
