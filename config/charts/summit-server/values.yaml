# The stable version.
image:
  repository: registry.example.com/summit/server
  tag: v1
# The new version. Its weight is no value, because Pullback raises it.
canary:
  enabled: false
  tag: v1
# The pods of each version.
replicas: 2
host: api.summit.internal
gateway: istio-system/public
