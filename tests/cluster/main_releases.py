"""The releases that `make test-cluster` runs by default, by the names that they have in the tests.

Each kind of harm occurs once, and the controllers take turns.
"""

BEHIND_TRAEFIK = (
    # Server errors, and pods that fail
    "errors-flagger-1pod",
    "checkout-none-1pod",
    "crash-none-1pod",
    "oom-argo-1pod",
    "unready-flagger-1pod",
    # Requests without a complete answer
    "deadlock-flagger-1pod",
    "hang-argo-1pod",
    "reset-replicas-4pod",
    "broken-off-argo-1pod",
    # Refusals
    "forbidden-none-1pod",
    "login-argo-1pod",
    "cart-flagger-1pod",
    # Slow answers
    "slow-argo-1pod",
    "tail-none-1pod",
    # Harm to both versions
    "hogs-flagger-check-1pod",
    # Harm after the promotion
    "late-errors-blue-green-1pod",
    # Healthy versions
    "undisturbed-flagger-1pod",
    "undisturbed-none-1pod",
    "eviction-argo-1pod",
    "validation-argo-1pod",
    "slow-start-replicas-2pod",
)
# Behind Envoy Gateway, only those whose outcome depends on what the gateway counts.
MAIN_RELEASES = {
    "traefik": BEHIND_TRAEFIK,
    "envoy-gateway": (
        "errors-none-1pod",
        "wrong-port-argo-1pod",
        "deadlock-flagger-1pod-slowprobes",
        "undisturbed-flagger-1pod",
        "undisturbed-argo-1pod",
    ),
    "envoy-gateway-merged": (
        "forbidden-argo-1pod-partly",
        "broken-off-flagger-1pod-partly",
        "wrong-port-argo-1pod",
        "deadlock-flagger-1pod-slowprobes",
        "validation-argo-1pod-no-metrics",
    ),
}
