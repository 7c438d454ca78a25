"""`pullback finish` asks before it changes stable."""

from types import SimpleNamespace

import pytest

from daemon.cli.commands import finish
from tests.support.builders import samples


@pytest.mark.parametrize(("weight", "words"), [(100.0, "is at 100%"), (None, "is at an unknown weight")])
def test_the_question_names_the_weight_also_if_the_routes_do_not_tell_it(weight, words):
    new, old = (SimpleNamespace(name=name, all_images=(f"shop:{name}",)) for name in ("new", "old"))
    scene = SimpleNamespace(workload=new, stable=old, weight=weight, needed_pods="")
    assert f"the canary new {words}\n" in finish._format_question(SimpleNamespace(canary=samples.canary(), scene=scene))
