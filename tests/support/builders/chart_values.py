"""Sets of chart values for the tests of all manifests."""

import pytest

from tests.chart.rendering import MATRIX

CLUSTER_SCOPED = {
    "ClusterRole", "ClusterRoleBinding", "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding",
}  # fmt: skip
all_values = pytest.mark.parametrize("values", MATRIX.values(), ids=MATRIX)
