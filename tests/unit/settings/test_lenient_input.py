"""Settings of earlier releases, and settings as people type them."""

import pytest

from daemon import errors, settings
from daemon.options import FileSecret
from tests.support.cluster import released


@pytest.mark.parametrize("commit", released.COMMITS)
def test_the_settings_of_an_earlier_release_load_with_one_warning_each(commit):
    warnings = settings.load(released.DATA / f"settings-{commit}.yaml", {}).deprecations
    assert warnings.count("policy.rules.act is deprecated; use policy.rules.action") == (commit == "66a7de6")
    assert (settings.SHARED_CREDENTIALS_WARNING in warnings) == bool(warnings) == (commit == "66a7de6")


def test_an_old_variable_replaces_the_value_in_the_file(monkeypatch):
    monkeypatch.setenv("PULLBACK_PULL__EVERY", "7s")
    monkeypatch.setenv("PULLBACK_ROLLBACK__SECOND_BRAKE", "divert")
    loaded = settings.parse("alert_polling: {interval: 9}", "test")
    assert (loaded.alert_polling.interval, loaded.rollback.fallback) == (7, "redirect")
    assert "PULLBACK_PULL__EVERY is deprecated; use PULLBACK_ALERT_POLLING__INTERVAL" in loaded.deprecations


def test_empty_groups_and_upper_case_levels_are_accepted():
    assert settings.parse("rollback:\nweb:\n  tls:\nlog: {level: INFO}", "test", {}) == settings.Settings()


@pytest.mark.parametrize(
    ("text", "variable", "message"),
    [
        ('kubernetes: {namespaces: ["a,b"]}', "PULLBACK_SERVICE_HOST", "write one entry for each: .a, b."),
        ("kubernetes: {namespaces: [Shop]}", "PULLBACK_PORT", "'Shop' is not the name of a namespace"),
        ("", "PULLBACK_ROLLBACK_DRY_RUN", "did you mean PULLBACK_ROLLBACK__DRY_RUN"),
        ("", "PULLBACK_ROLBACK__DRY_RUN", "did you mean PULLBACK_ROLLBACK__DRY_RUN"),
    ],
)
def test_the_error_names_the_cause(text, variable, message):
    with pytest.raises(errors.ConfigurationError, match=message):
        settings.parse(text, "test", {variable: "true"})


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_byte_order_mark_is_not_part_of_a_secret(tmp_path, encoding):
    (tmp_path / "token").write_bytes("token\r\n".encode(encoding))
    assert FileSecret(tmp_path / "token").read() == "token"
