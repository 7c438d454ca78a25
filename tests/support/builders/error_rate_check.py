"""A PromQL check of the error rate."""

SERIES = 'istio_requests_total{destination_workload="$workload",destination_workload_namespace="$namespace"'
ERROR_RATE = f'(sum(rate({SERIES},response_code=~"5.."}}[3s])) or vector(0)) / sum(rate({SERIES}}}[3s]))'
