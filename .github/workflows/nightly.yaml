name: nightly
on:
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch: {}
permissions: {contents: read}
concurrency: {group: nightly}
jobs:
  # Users of the wheel get the newest packages that pyproject.toml allows, not those of constraints.lock.
  newest:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: {python-version: "3.15"}
      - run: make --keep-going demo test CONSTRAINTS=
  seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: {python-version: "3.15"}
      - run: make test-slow
  simulate:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: {python-version: "3.15"}
      - name: Simulate releases with seeds that no earlier run has used
        run: make simulate SEEDS="$((GITHUB_RUN_NUMBER * 100000))-" SECONDS=3600
  cluster:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix: {router: [traefik, istio]}
    env:
      CLUSTER_ROUTER: ${{ matrix.router }}
      CLUSTER_CONTEXT: kind-kind
      CLUSTER_IMAGE: pullback:dev
      CLUSTER_SERVICE_IMAGE: service
      CLUSTER_PREVIOUS_IMAGE: pullback:previous
      # The released commit from which the tests upgrade.
      PREVIOUS_COMMIT: db429898
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0}
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: {python-version: "3.15"}
      - name: Install Helm 4, because the tests rely on server-side apply
        run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/helm" --override-channels --channel conda-forge 'kubernetes-helm=4'
          echo "$RUNNER_TEMP/helm/bin" >> "$GITHUB_PATH"
      - name: Create the cluster and load the images
        run: |
          kind create cluster --wait 3m
          make image
          git worktree add --detach "$RUNNER_TEMP/previous" "$PREVIOUS_COMMIT"
          docker build -t pullback:previous "$RUNNER_TEMP/previous"
          docker build -t service:v1 -t service:v2 tests/cluster/service
          kind load docker-image pullback:dev pullback:previous service:v1 service:v2
      # The newest charts, so that the run shows when one of them breaks Pullback.
      - name: Install Traefik, Flagger, Argo Rollouts and the Prometheus operator
        if: matrix.router == 'traefik'
        run: |
          chart() { helm install "$1" "$1" --repo "$2" --namespace "$3" --create-namespace --wait --timeout 10m "${@:4}"; }
          chart traefik https://traefik.github.io/charts traefik --set service.spec.type=NodePort,ports.web.nodePort=30080
          chart kube-prometheus-stack https://prometheus-community.github.io/helm-charts monitoring \
            --set grafana.enabled=false,defaultRules.create=false,nodeExporter.enabled=false \
            --set prometheus.prometheusSpec.scrapeInterval=15s,prometheus.prometheusSpec.evaluationInterval=15s
          chart flagger https://flagger.app flagger-system --set meshProvider=traefik,metricsServer=http://prometheus-operated.monitoring:9090
          chart argo-rollouts https://argoproj.github.io/argo-helm argo-rollouts --set controller.replicas=1 \
            --set 'controller.extraArgs={--traefik-api-group=traefik.io,--traefik-api-version=traefik.io/v1alpha1}'
      - name: Install Istio's released images with STRICT mTLS, Flagger and Argo Rollouts
        if: matrix.router == 'istio'
        run: |
          chart() { helm install "$1" "$1" --repo "$2" --namespace "$3" --create-namespace --wait --timeout 10m "${@:4}"; }
          istio=https://istio-release.storage.googleapis.com/charts
          chart base "$istio" istio-system
          chart istiod "$istio" istio-system --set autoscaleEnabled=false,global.proxy.resources.requests.cpu=15m
          chart gateway "$istio" istio-system --set name=istio-ingressgateway,autoscaling.enabled=false,service.type=NodePort \
            --set-json 'service.ports=[{"name": "http", "port": 80, "nodePort": 30080}]'
          kubectl apply -f tests/cluster/istio/mesh.yaml
          chart flagger https://flagger.app flagger-system --set meshProvider=istio
          chart argo-rollouts https://argoproj.github.io/argo-helm argo-rollouts --set controller.replicas=1
      - name: Run the releases
        run: |
          node=$(docker inspect --format '{{.NetworkSettings.Networks.kind.IPAddress}}' kind-control-plane)
          CLUSTER_GATEWAY="$node:30080" CLUSTER_PREVIOUS_CHECKOUT="$RUNNER_TEMP/previous" make test-cluster ALL=1
      - name: Show the releases that missed a target
        if: failure()
        run: find .cache/cluster -name status.txt -execdir tail -n 100 result.txt status.txt daemon.log ';'
