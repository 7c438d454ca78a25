"""Redaction of secrets: what is removed, what stays, and the time it takes. Also the truncation of evidence."""

import asyncio
import re
import string

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from daemon.follow_ups.evidence.clients.store import fit_texts, keep_beginning, keep_end
from daemon.follow_ups.evidence.clients.summary import compare_templates
from daemon.util import errors
from daemon.util.redaction import (
    DEFAULT_PATTERNS,
    MAX_LINE_LENGTH,
    RedactionTimeoutError,
    Redactor,
    compile_patterns,
    remove_control_characters,
)
from tests.support.simulation import cpu_time

REDACTOR = Redactor(compile_patterns(DEFAULT_PATTERNS))
SECRET = "hunter2Xyz9"
JWT = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxMjM0In0.SflKxwRJSMeKKF2QT4fwpM"
BODY = ["MIIEpAIBAAKCAQEA7bq3Z0m1uJ9mC1k8Y2Qw0dKk1vW5s2J8Q6r7T9x3L4n5P6a8", "Z0m1uJ9mC1k8Y2Qw0dKk1vW5", "aGk="]
KEY = ["-----BEGIN RSA PRIVATE KEY-----", *BODY, "-----END RSA PRIVATE KEY-----"]


@pytest.mark.parametrize(
    ("text", "left"),
    [
        (f"Authorization: Bearer {SECRET}", "Authorization: [redacted]"),
        (f'{{"Authorization":"Basic {SECRET}","x":1}}', '{"Authorization":"[redacted]","x":1}'),
        (f"authorization=Digest username=u, response={SECRET}", "authorization=[redacted]"),
        (f"Set-Cookie: sid={SECRET}; Path=/", "Set-Cookie: [redacted]"),
        (f"sent bearer {SECRET}xx and left", "sent bearer [redacted] and left"),
        (f"got {JWT} from it", "got [redacted] from it"),
        ("key AKIAIOSFODNN7EXAMPLE was used", "key [redacted] was used"),
        (f"aws_secret_access_key = {SECRET}", "aws_secret_access_key = [redacted]"),
        (f"password={SECRET} user=bob", "password=[redacted] user=bob"),
        (f"password={SECRET},with;all&of(it)", "password=[redacted]"),
        (f"DB_PASSWORD: {SECRET}", "DB_PASSWORD: [redacted]"),
        (f"DB_PASSWORD_PROD={SECRET}", "DB_PASSWORD_PROD=[redacted]"),
        (f'{{"token": "{SECRET}", "user": "bob"}}', '{"token": "[redacted]", "user": "bob"}'),
        (f'{{"token":"a\\"{SECRET}","user":"bob"}}', '{"token":"[redacted]","user":"bob"}'),
        (f"{{'apiKey': '{SECRET}'}}", "{'apiKey': '[redacted]'}"),
        ('{"api_key":12345,"error":"boom"}', '{"api_key":[redacted],"error":"boom"}'),
        (f'"password": "{SECRET} which is cut', '"password": "[redacted]'),
        (f'msg="{{\\"secret\\":\\"{SECRET}\\",\\"a\\":1}}"', 'msg="{\\"secret\\":[redacted]",\\"a\\":1}"'),
        (f"run --db-password {SECRET} --port 80", "run --db-password [redacted] --port 80"),
        (f"postgres://bob:{SECRET}@db:5432/x", "postgres://[redacted]@db:5432/x"),
        (f"redis://:p@{SECRET}@db/0", "redis://[redacted]@db/0"),
        ("clone with ghp_0123456789abcdefghij0123456789abcdef", "clone with [redacted]"),
        (f"https://hooks.slack.com/services/T0/B0/{SECRET}", "https://hooks.slack.com/services/[redacted]"),
        (f"smtp_pass={SECRET} host=mail", "smtp_pass=[redacted] host=mail"),
        (f'{{"dbPass":"{SECRET}"}}', '{"dbPass":"[redacted]"}'),
        (f"AccountName=a;AccountKey={SECRET}", "AccountName=a;AccountKey=[redacted]"),
        (f"GET /blob?sv=1&sig={SECRET}&se=2 403", "GET /blob?sv=1&sig=[redacted]&se=2 403"),
        (f"PUT /o?X-Amz-Signature={SECRET}", "PUT /o?X-Amz-Signature=[redacted]"),
        (f"vault said hvs.{SECRET}CAESIJ0123456789", "vault said [redacted]"),
        (f"npm_{SECRET}0123456789abcdefghijklmno was revoked", "[redacted] was revoked"),
        (f"pass\x1b[31mword\x1b[0m={SECRET}", "password=[redacted]"),
        (f"the token is {SECRET}", "the token is [redacted]"),
        (f'password was "{SECRET}", sorry', 'password was "[redacted]", sorry'),
        (f"mysql -uroot -p{SECRET} shop", "mysql -uroot -p[redacted] shop"),
        ("mysqldump -h db -pletmein shop", "mysqldump -h db -p[redacted] shop"),
        (f"ran 7z x -p{SECRET} a.7z", "ran 7z x -p[redacted] a.7z"),
        ("backup -pSECRET", "backup -p[redacted]"),
        ("docker login -u bob -p letmein r.example", "docker login -u bob -p [redacted] r.example"),
        ("sshpass -p letmein ssh db", "sshpass -p [redacted] ssh db"),
        ("redis-cli -h db -a letmein ping", "redis-cli -h db -a [redacted] ping"),
        ("curl -sf -u bob:letmein http://db", "curl -sf -u [redacted] http://db"),
        (f"https://discord.com/api/webhooks/1/{SECRET}", "https://discord.com/api/webhooks/[redacted]"),
    ],
)
def test_secrets_are_taken_out(text: str, left: str) -> None:
    assert REDACTOR.redact(text) == left


LETTERS = (string.ascii_letters + string.digits) * 3
HEX = "0123456789abcdef" * 8


@pytest.mark.parametrize(
    "token",
    [
        f"pypi-AgEIcHlwaS5vcmc{LETTERS[:60]}",
        f"SG.{LETTERS[:22]}.{LETTERS[:43]}",
        f"hf_{LETTERS[:34]}",
        f"glpat-{LETTERS[:20]}",
        f"glrt-{LETTERS[:20]}",
        f"dckr_pat_{LETTERS[:27]}",
        f"npm_{LETTERS[:36]}",
        f"rubygems_{HEX[:48]}",
        f"ya29.{LETTERS[:60]}",
        f"GOCSPX-{LETTERS[:28]}",
        f"sk-ant-api03-{LETTERS[:93]}",
        f"sk_live_{LETTERS[:24]}",
        f"whsec_{LETTERS[:32]}",
        f"xapp-1-A012-345-{HEX[:64]}",
        f"123456789:AA{LETTERS[:33]}",
        f"dop_v1_{HEX[:64]}",
        f"dapi{HEX[:32]}",
        f"glsa_{LETTERS[:32]}_{HEX[:8]}",
        f"NRAK-{LETTERS[:27]}",
        f"shpat_{HEX[:32]}",
        f"key-{HEX[:32]}",
        f"ATATT3{LETTERS[:60]}",
        f"sha256~{LETTERS[:43]}",
        f"ghp_{LETTERS[:36]}",
    ],
    ids=lambda token: token[:8],
)
def test_tokens_are_known_by_their_form(token: str) -> None:
    assert REDACTOR.redact(f"sent {token} and left") == "sent [redacted] and left"
    assert token not in REDACTOR.redact(f'["{token}"]')


@pytest.mark.parametrize(
    "text",
    [
        'Pulling image "registry.example:5000/token-service:v2"',
        "GET /v1/orders?id=7 500 12ms",
        "http://podinfo-canary.test:9898/healthz",
        "java.lang.NullPointerException: at app.Password.check(Password.java:17)",
        "mail from a@b.example",
        "secretKeyRef: name db",
        "12 tests: pass=11 fail=1, bypass=true, compass: north",
        "first_pass_done, one-pass compiler",
        "the token is expired, the password was rejected by the server",
        "docker run -p8080:80 -p 127.0.0.1:80:80 web; ssh -p2222 db; mkdir -p /var/lib/x1; serve -port=8080",
        "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
        "commit 0123456789abcdef0123456789abcdef01234567 of podinfo-6d4cf56db6-x2x9k",
        "go test -parallel 4 -p 2 ./...; make -pn",
        "2026-11-24T17:00:00Z ERROR connection refused: 10.0.0.7:5432",
    ],
)
def test_what_is_no_secret_stays(text: str) -> None:
    assert REDACTOR.redact(text) == text


class TestPrivateKeys:
    def test_whole_ones_and_on_one_line(self) -> None:
        text = "\n".join(["before", *KEY, "after"])
        assert REDACTOR.redact(text) == "before\n[redacted]\nafter"
        escaped = "key: " + "\\n".join(KEY) + " end"
        assert REDACTOR.redact(escaped) == "key: [redacted] end"
        assert REDACTOR.redact("\r\n".join(["a", *KEY, "b"])) == "a\n[redacted]\nb"

    def test_with_a_logger_s_words_in_front(self) -> None:
        text = "\n".join(f"12:00:00 INFO {line}" for line in ["starting up", *KEY, "it goes on"])
        left = REDACTOR.redact(text)
        assert not any(line in left for line in BODY)
        assert "starting up" in left
        assert "it goes on" in left

    def test_a_part_of_a_key(self) -> None:
        beheaded = "\n".join([*KEY[2:], "after"])
        assert REDACTOR.redact(beheaded) == "[redacted]\nafter"
        unfinished = "\n".join(["before", *KEY[:3]])
        assert REDACTOR.redact(unfinished) == "before\n[redacted]"
        then_other = "\n".join([*KEY[:3], "panic: out of memory"])
        assert REDACTOR.redact(then_other) == "[redacted]\npanic: out of memory"

    async def test_a_key_without_its_first_and_last_line(self) -> None:
        text = "\n".join([BODY[0], BODY[0], "after"])
        assert await cleaned(text, headless=True) == "[redacted]\nafter"
        assert await cleaned(text) == text

    def test_a_stray_beginning_hides_no_more_than_a_key(self) -> None:
        text = "\n".join([KEY[0], *(f"line {index} of the log" for index in range(500))])
        assert REDACTOR.redact(text).count("\n") > 490

    @given(st.integers(0, 40), st.integers(0, 40))
    @settings(max_examples=60, deadline=None)
    def test_a_key_that_is_truncated_anywhere(self, start: int, length: int) -> None:
        key = [KEY[0], *[BODY[0]] * 20, BODY[2], KEY[-1]]
        lines = ["a", "b", *key, "c"][start : start + length]
        left = asyncio.run(cleaned("\n".join(lines), headless=True))
        assert BODY[0] not in left


async def cleaned(text: str, *, headless: bool = False) -> str:
    until = asyncio.get_running_loop().time() + 30
    return await REDACTOR.redact_long(text, deadline=until, headless=headless)


class TestValues:
    @pytest.mark.parametrize(
        "name",
        ["DB_PASSWORD", "password", "API_TOKEN", "--token", "Authorization", "SECRET_KEY", "DB_PASS", "SMTP_PASS_1",
         "dbPass"],
    )  # fmt: skip
    def test_the_name_of_a_variable_indicates_a_secret(self, name: str) -> None:
        assert REDACTOR.redact_value(name, "two words\nand lines") == "[redacted]"

    def test_other_names_show_their_values(self) -> None:
        assert REDACTOR.redact_value("LOG_LEVEL", "debug") == "debug"
        assert REDACTOR.redact_value("DSN", f"mysql://a:{SECRET}@db/x") == "mysql://[redacted]@db/x"

    def test_a_configured_pattern_for_the_name(self) -> None:
        assert Redactor(compile_patterns(["^INTERNAL_"])).redact_value("INTERNAL_CODE", "7") == "[redacted]"

    async def test_the_diff(self) -> None:
        def template(password: str, level: str) -> dict[str, object]:
            env = [
                {"name": "DB_PASSWORD", "value": password},
                {"name": "FROM", "valueFrom": {"secretKeyRef": {"name": "db-secret", "key": "password"}}},
                {"name": "LEVEL", "value": level},
            ]
            container = {"name": "app", "image": "x/secret:v1", "env": env, "args": ["--token", SECRET, "--port", "80"]}
            return {"metadata": {"annotations": {"auth/token": SECRET}}, "spec": {"containers": [container]}}

        text = await compare_templates(template("old-1", "info"), template("new-1", "debug"), REDACTOR)
        assert "-      value: info" in text
        assert "+      value: debug" in text
        assert not any(secret in text for secret in (SECRET, "old-1", "new-1"))
        marks = re.findall(r"[-+]\s+value: '?\[redacted\] #(\w{4})", text)
        assert len(marks) == len(set(marks)) == 2
        same = await compare_templates(template("a", "b"), template("a", "b"), REDACTOR)
        assert same == "the pod templates do not differ\n"
        whole = await compare_templates(None, template("a", "b"), REDACTOR)
        assert whole.startswith("# the stable workload does not exist")
        assert "image: x/secret:v1" in whole
        assert "name: db-secret" in whole
        assert "too large" in await compare_templates(None, {"a": "x" * 300_000}, REDACTOR)


class TestPatterns:
    @pytest.mark.parametrize(
        ("text", "reason"),
        [("(", "missing )"), ("(?<=a)b", "invalid perl operator"), ("x*", "matches the empty text")],
    )
    def test_invalid_patterns(self, text: str, reason: str) -> None:
        with pytest.raises(errors.ConfigurationError, match=re.escape(reason)) as refused:
            compile_patterns([text])
        assert "evidence.redact" in str(refused.value)
        assert repr(text) in str(refused.value)

    @pytest.mark.parametrize("text", ["(a+)+$", "(a|aa)*b", r"(\w*\s?)*x", "(?:(a)?b*){2,}c"])
    def test_patterns_take_linear_time(self, text: str) -> None:
        redactor = Redactor(compile_patterns([text]))
        assert redactor.redact("a" * 8_000 + "!") == "a" * 8_000 + "!"
        assert cpu_time.is_linear(lambda size: redactor.redact("a" * size + "!"), 2_000)

    def test_only_the_group_is_replaced(self) -> None:
        redactor = Redactor(compile_patterns([r"card (?P<secret>\d+)!", "gone", r"x(?P<secret>y)?z"]))
        assert redactor.redact("card 12! gone xz xyz") == "card [redacted]! [redacted] [redacted] x[redacted]z"

    @pytest.mark.parametrize(
        "line",
        [
            "a" * 100_000,
            "eyJa-" * 20_000,
            "password" * 10_000,
            "password=" * 10_000,
            'token="\\' * 10_000,
            "://" * 30_000,
            "://a" * 30_000,
            "-----BEGIN RSA PRIVATE KEY-----" * 3_000,
            "-----END RSA PRIVATE KEY-----" * 3_000,
            "-" * 100_000,
            "--a" * 30_000,
            "SECRET_" * 15_000,
            "bearer " * 15_000,
            "Authorization: " * 7_000,
            '\\"' * 50_000,
            "password" + "\\" * 90_000,
            "token" + " " * 90_000,
        ],
        ids=lambda line: line[:12],
    )
    def test_long_lines_take_linear_time(self, line: str) -> None:
        left = REDACTOR.redact(line)
        assert cpu_time.is_linear(lambda size: REDACTOR.redact(line[:size]), len(line) // cpu_time.GROWTH)
        assert len(left) <= 2 * MAX_LINE_LENGTH

    async def test_the_time_limit(self) -> None:
        with pytest.raises(RedactionTimeoutError):
            await REDACTOR.redact_long("a\n" * 10, deadline=asyncio.get_running_loop().time() - 1)

    async def test_other_tasks_run_during_redaction(self) -> None:
        turns = 0

        async def count() -> None:
            nonlocal turns
            while True:
                turns += 1
                await asyncio.sleep(0)

        counting = asyncio.create_task(count())
        await cleaned("an ordinary line of a log, as there are many\n" * 2000)
        counting.cancel()
        assert turns >= 4

    @given(st.text(alphabet=string.printable + "äß\x00\ud800😀", max_size=300))
    @settings(max_examples=100, deadline=None)
    def test_the_result_is_valid_text(self, text: str) -> None:
        left = REDACTOR.redact(text)
        assert left.encode().decode() == left
        assert "\x00" not in left
        assert remove_control_characters(left) == left

    def test_a_long_line_is_truncated_without_splitting_a_secret(self) -> None:
        left = REDACTOR.redact("x " * 4000 + f"password={SECRET}" + " y" * 9000)
        assert SECRET not in left
        assert re.search(r"\.\.\. cut: \d+ more characters \.\.\.$", left)
        at_the_limit = REDACTOR.redact("x" * (MAX_LINE_LENGTH - 12) + f" ://a:{SECRET}@db/x")
        assert SECRET[:4] not in at_the_limit


class TestTruncation:
    @given(st.text(alphabet="aä😀\n", max_size=200), st.integers(60, 300), st.booleans())
    @settings(max_examples=150, deadline=None)
    def test_no_character_is_split(self, text: str, limit: int, is_truncated: bool) -> None:
        for kept in (keep_end(text, limit, is_truncated=is_truncated), keep_beginning(text, limit)):
            assert len(kept.encode()) <= limit
            assert "\ufffd" not in kept
        end = keep_end(text, limit, is_truncated=is_truncated)
        assert text.endswith(end.partition(" ...\n")[2]) or not is_truncated
        if len(text.encode()) <= limit:
            assert keep_beginning(text, limit) == text

    @given(st.lists(st.integers(0, 5000), max_size=12), st.integers(0, 8000))
    @settings(max_examples=100, deadline=None)
    def test_all_texts_together_are_within_the_limit(self, sizes: list[int], total: int) -> None:
        logs = {f"pod-{index}.app.log": ("x" * 9 + "\n") * (size // 10) for index, size in enumerate(sizes)}
        texts = {"summary.txt": "s" * 900, "template.diff": "d" * 9000}
        data = fit_texts(texts, {key: (text, False) for key, text in logs.items()}, log_bytes=1000, total_bytes=total)
        assert sum(len(key) + len(text.encode()) for key, text in data.items()) <= max(total, sum(map(len, texts)))

    def test_short_logs_stay_complete(self) -> None:
        logs = {"a.log": ("short\n", False), "b.log": ("x" * 99 + "\n", False), "c.log": ("y\n" * 5000, False)}
        data = fit_texts({}, logs, log_bytes=10_000, total_bytes=1000)
        assert data["a.log"] == "short\n"
        assert data["b.log"] == "x" * 99 + "\n"
        assert data["c.log"].startswith("... cut")
        assert data["c.log"].endswith("y\n")
