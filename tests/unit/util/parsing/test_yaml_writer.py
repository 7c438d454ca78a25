import pytest
import yaml

from daemon.util.parsing import yaml_writer

OTHER_TYPES = ["1234e56", "0812345", "y", "N", "0o17", "0X1f", "1_0e3", "1.5E3", ".5e1", "+1e3", "2026-1-2", "no", "12"]


@pytest.mark.parametrize("text", OTHER_TYPES)
def test_text_that_kubectl_would_read_as_another_type_has_quotes(text):
    assert yaml_writer.dump({text: text}) == f"'{text}': '{text}'\n"


def test_other_values_are_written_as_before():
    document = {"version": "1.2.3", "commit": "12ab", "name": "yy", "numbers": [1, 0.5, 1e30], "on": True, "no": None}
    assert yaml_writer.dump(document) == yaml.safe_dump(document)
