"""Parsing of Flagger's webhooks."""

import json
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.model.canary import CanaryRef
from daemon.model.gate import WebhookType
from daemon.monitoring.alertmanager.alerts import BadRequestError
from daemon.server.webhooks import parse_flagger_webhook

PAYLOAD = {"name": "podinfo", "namespace": "shop", "phase": "Progressing", "checksum": "58b65dd85"}
RECORDED = Path(__file__).parents[2] / "data" / "flagger" / "payloads.tsv"


def body(**changes: Any) -> bytes:
    return json.dumps(PAYLOAD | changes).encode()


def recorded() -> list[tuple[WebhookType, bytes]]:
    lines = (line.split("\t", 1) for line in RECORDED.read_text(encoding="utf-8").splitlines())
    return [(WebhookType(kind), sent.encode()) for kind, sent in lines if kind in set(WebhookType)]


@pytest.mark.parametrize(("kind", "sent"), recorded())
def test_every_recorded_webhook_is_parsed(kind: WebhookType, sent: bytes) -> None:
    expected = json.loads(sent)
    webhook = parse_flagger_webhook(kind, sent)
    assert (webhook.type, webhook.phase, webhook.checksum) == (kind, expected["phase"], expected["checksum"])
    assert webhook.canary == CanaryRef(expected["namespace"], expected["name"])
    assert webhook.metadata == (expected["metadata"] or {})


def test_the_canary_the_phase_and_the_checksum_are_parsed() -> None:
    webhook = parse_flagger_webhook(WebhookType.ROLLBACK, body(metadata={"who": "lab"}))
    assert (webhook.type, webhook.canary) == (WebhookType.ROLLBACK, CanaryRef("shop", "podinfo"))
    assert (webhook.phase, webhook.checksum, webhook.metadata) == ("Progressing", "58b65dd85", {"who": "lab"})


@pytest.mark.parametrize("metadata", [None, {}])
def test_metadata_may_be_missing(metadata: dict[str, str] | None) -> None:
    assert parse_flagger_webhook(WebhookType.EVENT, body(metadata=metadata)).metadata == {}


@pytest.mark.parametrize(
    ("sent", "problem"),
    [
        (b"", "Invalid JSON"),
        (b"[]", "Input should be an object"),
        (b"[" * 100_000, "recursion limit"),
        (b"{}", "name: Field required"),
        (body(name=""), "name: String should have at least 1 character"),
        (body(name="x" * 254), "name: String should have at most 253"),
        (body(namespace=None), "namespace: Input should be a valid string"),
        (body(checksum=5), "checksum: "),
        (body(checksum="x" * 200), "checksum: "),
        (body(metadata={"a": 1}), "metadata.a: "),
        (body(metadata=[]), "metadata: "),
    ],
    ids=lambda value: str(value)[:30],
)
def test_an_invalid_payload_is_refused_with_the_name_of_the_field(sent: bytes, problem: str) -> None:
    with pytest.raises(BadRequestError, match=problem):
        parse_flagger_webhook(WebhookType.ROLLBACK, sent)


@given(st.binary(max_size=100), st.sampled_from(WebhookType))
def test_random_bytes_are_parsed_or_refused(sent: bytes, kind: WebhookType) -> None:
    try:
        assert parse_flagger_webhook(kind, sent).type is kind
    except BadRequestError as error:
        assert str(error)
