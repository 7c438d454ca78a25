# The component ring and the chart against a real kube-apiserver: what the embedded API promises, held against the truth.
name: apiserver
on:
  push: {branches: [main]}
  pull_request: {}
permissions: {contents: read}
jobs:
  apiserver:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix: {kubernetes: ["1.28.x", "1.31.x", "1.34.x"]}
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - uses: actions/setup-python@a26af69be951a213d495a4c3e4e4022e16d87065 # v5.6.0
        with: {python-version: "3.15"}
      - uses: actions/setup-go@40f1582b2485089dde7abd97c1529aa768e1baff # v5.6.0
        with: {go-version: stable}
      - name: etcd and kube-apiserver
        run: |
          go install sigs.k8s.io/controller-runtime/tools/setup-envtest@e8e550fd891562b7fdc5bf5d4dcf1d44f26d3905 # v0.22.5
          echo "KUBEBUILDER_ASSETS=$(setup-envtest use '${{ matrix.kubernetes }}' -p path)" >> "$GITHUB_ENV"
      - run: make test-apiserver
