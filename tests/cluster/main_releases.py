"""The releases that `make test-cluster` runs by default, by the names that they have in test_releases.py.

Each kind of harm occurs once, and the controllers take turns.
"""

MAIN_RELEASES = (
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
    # Harm after the promotion
    "late-errors-blue-green-1pod",
    # Healthy versions
    "undisturbed-flagger-1pod",
    "undisturbed-none-1pod",
    "eviction-argo-1pod",
    "validation-argo-1pod",
    "slow-start-replicas-2pod",
)
