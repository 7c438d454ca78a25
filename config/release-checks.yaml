# The Jobs of the checks `migrations` and `smoke` in release-process.yaml. Replace their images and commands with yours.
# Pullback fills in $version, $canary_service and $namespace. A check passes if its Job succeeds.
#
# A Job ends only when all its containers have ended, so a sidecar of the mesh must be a native sidecar.
apiVersion: v1
kind: ConfigMap
metadata:
  name: migration-dry-run
  namespace: shop
data:
  job.yaml: |
    apiVersion: batch/v1
    kind: Job
    spec:
      backoffLimit: 0
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: migrate
              image: registry.example.com/summit/server:$version
              command: [pnpm, "db:migrate", --dry-run, --env=staging]
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: smoke-test
  namespace: shop
data:
  job.yaml: |
    apiVersion: batch/v1
    kind: Job
    spec:
      backoffLimit: 0
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: smoke
              image: registry.example.com/summit/server:$version
              command: [./scripts/smoke-test.sh, "http://$canary_service.$namespace:8080"]
