"""Who undoes the change of a field. The recordings come from the scenarios in `tests/controllers`."""

import json

import pytest
import yaml

from daemon.kubernetes.gitops.objects import find_field_owner
from daemon.model import git_changes
from daemon.model.field_owner import Undo
from daemon.settings import Settings
from daemon.setup.doctor import engine, examination
from daemon.util import errors
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import ROOT
from tests.support.cluster.gitops_setup import APPLICATION, HELM_RELEASE, KUSTOMIZATION

WEIGHT = "/spec/http/0/route/1/weight"
ROUTES = {"group": "networking.istio.io", "kind": "VirtualService"}


class Client:
    def __init__(self, answer, shared_rules=None):
        self._answer, self._shared_rules, self.reads = answer, shared_rules, 0

    async def get(self, _resource, _namespace, name):
        self.reads += 1
        if name == "argocd-cm":
            if self._shared_rules is None:
                raise errors.Rejected("HTTP 403")
            return {"data": self._shared_rules}
        if isinstance(self._answer, Exception):
            raise self._answer
        return self._answer


def recorded(name):
    found = json.loads((ROOT / "tests/data/argo-cd" / f"{name}.json").read_text())
    return found["application"], found["object"]


async def undo(owner, document, pointer=WEIGHT):
    found = await find_field_owner(Client(owner), document, pointer)
    return found and found.undo


@pytest.mark.parametrize(
    ("name", "pointer", "expected", "defined_by"),
    [
        ("rolled-back", WEIGHT, Undo.BY_ITSELF, ""),
        ("ignored-weight", WEIGHT, Undo.NEVER, ""),
        ("ignored-weight", "/spec/hosts", Undo.BY_ITSELF, ""),
        ("paused-in-git-set", "/spec/paused", Undo.BY_ITSELF, "ApplicationSet shop"),
        ("paused-in-git-parent", "/spec/template", Undo.BY_ITSELF, "Application shop-parent"),
    ],
)
async def test_the_owner_in_recordings(name, pointer, expected, defined_by):
    application, document = recorded(name)
    found = await find_field_owner(Client(application), document, pointer)
    assert (str(found.owner), found.undo, found.defined_by) == ("Application argocd/shop", expected, defined_by)


@pytest.mark.parametrize(
    ("name", "pointer", "expected"),
    [
        ("rolled-back", WEIGHT, (Undo.BY_ITSELF, "")),
        ("ignored-weight", WEIGHT, (Undo.NEVER, "")),
        ("paused-in-git", "/spec/paused", (Undo.BY_ITSELF, "Kustomization shop/parent")),
        ("paused-by-pullback", "/spec/paused", None),
    ],
)
async def test_the_owner_in_recordings_of_flux(name, pointer, expected):
    recording = json.loads((ROOT / "tests/data/flux" / f"{name}.json").read_text())
    found = await find_field_owner(Client(recording["kustomization"]), recording["object"], pointer)
    assert (found and (found.undo, found.defined_by)) == expected


@pytest.mark.parametrize("entry", ["other_cart_networking.istio.io_VirtualService", "shop_cart__Service"])
async def test_a_kustomization_that_lists_another_object_is_not_the_owner(entry):
    recording = json.loads((ROOT / "tests/data/flux/rolled-back.json").read_text())
    owner = recording["kustomization"] | {"status": {"inventory": {"entries": [{"id": entry}]}}}
    assert await undo(owner, recording["object"]) is None


async def test_a_field_that_git_does_not_state_has_no_owner():
    assert await undo(*recorded("paused-by-pullback"), "/spec/paused") is None


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        ({**ROUTES, "jsonPointers": ["/spec/http/0"]}, Undo.NEVER),
        ({"group": "*", "kind": "*", "jsonPointers": ["/spec"]}, Undo.NEVER),
        ({**ROUTES, "jqPathExpressions": ['.spec.http[] | select(.name == "main") | .route[].weight']}, Undo.NEVER),
        ({**ROUTES, "jsonPointers": ["/spec/http/1"]}, Undo.BY_ITSELF),
        ({**ROUTES, "name": "other", "jsonPointers": ["/spec"]}, Undo.BY_ITSELF),
        ({"kind": "VirtualService", "jsonPointers": ["/spec"]}, Undo.BY_ITSELF),
        ({**ROUTES, "jsonPointers": [1, ""], "jqPathExpressions": "x"}, Undo.BY_ITSELF),
    ],
)
async def test_rules_of_argo_cd(rule, expected):
    application, route = recorded("ignored-weight")
    application["spec"]["ignoreDifferences"] = [rule]
    assert await undo(application, route) is expected


@pytest.mark.parametrize(("name", "field"), [("ignored-weight", "syncOptions"), ("rolled-back", "automated")])
async def test_the_next_sync_writes_a_field_that_self_heal_leaves(name, field):
    application, route = recorded(name)
    del application["spec"]["syncPolicy"][field]
    assert await undo(application, route) is Undo.AT_NEXT_SYNC


@pytest.mark.parametrize(("options", "expected"), [([], False), (["ApplyOutOfSyncOnly=true"], True)])
async def test_an_ignored_field_is_left_alone_if_a_sync_skips_unchanged_objects(options, expected):
    application, route = recorded("ignored-weight")
    application["spec"]["syncPolicy"]["syncOptions"] = options
    assert (await find_field_owner(Client(application), route, WEIGHT)).is_left_alone is expected


@pytest.mark.parametrize("error", [errors.Rejected("HTTP 403"), errors.NotFound("x"), errors.Unavailable("x")])
async def test_an_owner_that_cannot_be_read_can_undo_the_change(error):
    assert await undo(error, recorded("rolled-back")[1]) is Undo.UNKNOWN


async def test_an_application_that_does_not_list_the_object_is_not_its_owner():
    application, route = recorded("rolled-back")
    assert await undo(application | {"status": {}}, route) is None


async def test_an_application_that_lists_an_object_only_for_its_annotation_is_not_its_owner():
    application, route = recorded("rolled-back")
    for entry in application["status"]["resources"]:
        entry["requiresPruning"] = True
    assert await undo(application, route) is None


SHARED = "resource.customizations.ignoreDifferences."
RULE = "jqPathExpressions: ['.spec.http[]?.route[]?.weight']"


@pytest.mark.parametrize(
    ("data", "expected"),
    [
        ({f"{SHARED}networking.istio.io_VirtualService": RULE}, Undo.NEVER),
        ({f"{SHARED}all": RULE}, Undo.NEVER),
        ({"resource.customizations": json.dumps({"networking.istio.io/VirtualService": {"ignoreDifferences": RULE}})},
         Undo.NEVER),
        ({f"{SHARED}apps_Deployment": RULE}, Undo.BY_ITSELF),
        ({f"{SHARED}all": "{"}, Undo.BY_ITSELF),
    ],
)  # fmt: skip
async def test_rules_in_the_config_map_of_argo_cd(data, expected):
    application, route = recorded("ignored-weight")
    del application["spec"]["ignoreDifferences"]
    assert (await find_field_owner(Client(application, data), route, WEIGHT)).undo is expected


@pytest.mark.parametrize(("manager", "expected"), [("rollouts-controller", Undo.NEVER), ("other", Undo.BY_ITSELF)])
async def test_a_rule_for_a_field_manager_applies_while_it_owns_the_field(manager, expected):
    application, route = recorded("ignored-weight")
    rule = {"group": "*", "kind": "*", "managedFieldsManagers": ["rollouts-controller"]}
    application["spec"]["ignoreDifferences"] = [rule]
    route["metadata"]["managedFields"] = [{"manager": manager, "fieldsV1": {"f:spec": {"f:http": {}}}}]
    assert await undo(application, route) is expected


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"values": {"canary": {"weight": 25, "replicas": 25}}}, "canary.weight: 25 -> 0"),
        ({"source": {"helm": {"values": "canaryWeight: 25\nstableWeight: 75"}}},
         "canaryWeight: 25 -> 0, stableWeight: 75 -> 100"),
        ({"sources": [{}, {"helm": {"valuesObject": {"weight": 5},
                                    "parameters": [{"name": "weight", "value": "25"}]}}]}, "weight: 25 -> 0"),
        ({"values": {"canary": {"weight": 10}}}, ""),
        ({"values": {"a": {"weight": 25}, "b": {"weight": 25}}}, ""),
        ({"values": {"weight\x1b[0m": 25}}, ""),
    ],
)  # fmt: skip
async def test_the_helm_value_is_named_if_it_is_the_only_one_with_the_weight(spec, expected):
    application, route = recorded("rolled-back")
    application["spec"] |= spec
    owner = await find_field_owner(Client(application), route, WEIGHT)
    assert git_changes.describe_values(owner, 25, 0).partition("have this weight in ")[2] == expected


async def test_the_instance_label_of_a_helm_chart_causes_no_request():
    route, client = discovered_canary.routes("shop", 25), Client({})
    route["metadata"]["labels"] = {"app.kubernetes.io/instance": "web"}
    assert (await find_field_owner(client, route, WEIGHT), client.reads) == (None, 0)


IGNORE = {"ignore": [{"paths": ["/spec/http"], "target": {"kind": "(VirtualService|HTTPRoute)", "name": "summit-.*"}}]}


@pytest.mark.parametrize(
    ("tool", "spec", "annotations", "expected"),
    [
        (KUSTOMIZATION, {}, {}, Undo.BY_ITSELF),
        (KUSTOMIZATION, {"suspend": True}, {}, Undo.AT_NEXT_SYNC),
        (KUSTOMIZATION, IGNORE, {}, Undo.NEVER),
        (KUSTOMIZATION, {"ignore": [{"paths": ["/spec"], "target": {"labelSelector": "a=b"}}]}, {}, Undo.BY_ITSELF),
        (KUSTOMIZATION, {}, {"kustomize.toolkit.fluxcd.io/reconcile": "disabled"}, Undo.NEVER),
        (KUSTOMIZATION, {}, {"kustomize.toolkit.fluxcd.io/ssa": "IfNotPresent"}, Undo.NEVER),
        (HELM_RELEASE, {}, {}, Undo.BY_ITSELF),
        (HELM_RELEASE, {"driftDetection": {"mode": "warn"}}, {}, Undo.AT_NEXT_SYNC),
        (HELM_RELEASE, {"driftDetection": {"mode": "enabled", **IGNORE}}, {}, Undo.AT_NEXT_SYNC),
        (HELM_RELEASE, {}, {"helm.toolkit.fluxcd.io/driftDetection": "disabled"}, Undo.AT_NEXT_SYNC),
    ],
)
async def test_rules_of_flux(tool, spec, annotations, expected):
    owner, route = tool.owner("shop"), discovered_canary.routes("shop", 25, annotations=annotations)
    owner["spec"] |= spec
    route["metadata"] |= tool.metadata("shop")
    assert await undo(owner, route) is expected


@pytest.mark.parametrize("kind", ["Application", "ApplicationSet"])
@pytest.mark.parametrize(("annotations", "count"), [({}, 1), ({"pullback.dev/stage-driver": "true"}, 0)])
def test_doctor_finds_an_ignored_weight_in_files(tmp_path, kind, annotations, count):
    spec = recorded("ignored-weight")[0]["spec"]
    owner = APPLICATION.owner("shop") | {
        "kind": kind,
        "spec": spec if kind == "Application" else {"template": {"spec": spec}},
    }
    documents = [
        owner,
        discovered_canary.destination_rule("shop"),
        discovered_canary.routes("shop", 25, annotations=annotations),
    ]
    (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(documents))
    report = engine.examine_files([tmp_path], examination.build_context(Settings()))
    assert [one.id for one in report.findings].count("gitops/ignored-weight") == count


def test_doctor_finds_a_weight_that_the_config_map_in_a_file_ignores(tmp_path):
    owner = APPLICATION.owner("shop")
    owner["spec"]["syncPolicy"]["syncOptions"] = ["RespectIgnoreDifferences=true"]
    shared = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "argocd-cm"},
        "data": {f"{SHARED}all": RULE},
    }
    documents = [owner, shared, discovered_canary.destination_rule("shop"), discovered_canary.routes("shop", 25)]
    (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(documents))
    report = engine.examine_files([tmp_path], examination.build_context(Settings()))
    assert "gitops/ignored-weight" in [one.id for one in report.findings]


@pytest.mark.parametrize(("is_in_git", "expected"), [(True, Undo.BY_ITSELF), (False, None)])
async def test_the_action_that_argo_rollouts_adds_to_an_ingress_need_not_be_in_git(is_in_git, expected):
    application, document = recorded("rolled-back")
    key = "alb.ingress.kubernetes.io/actions.root"
    manifest = {"metadata": {"annotations": {key: "{}"} if is_in_git else {}}}
    document["metadata"]["annotations"] |= {
        key: "{}",
        "rollouts.argoproj.io/managed-alb-annotations": json.dumps({"cart": [key]}),
        "kubectl.kubernetes.io/last-applied-configuration": json.dumps(manifest),
    }
    assert await undo(application, document, f"/metadata/annotations/{key.replace('/', '~1')}") is expected
