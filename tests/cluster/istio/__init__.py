"""The tests for a cluster with Istio, sidecars and STRICT mTLS. CLUSTER_ROUTER=istio selects them."""
