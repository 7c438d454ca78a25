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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: {python-version: "3.15"}
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with: {go-version: stable}
      - name: etcd and kube-apiserver
        run: |
          go install sigs.k8s.io/controller-runtime/tools/setup-envtest@e8e550fd891562b7fdc5bf5d4dcf1d44f26d3905 # v0.22.5
          echo "KUBEBUILDER_ASSETS=$(setup-envtest use '${{ matrix.kubernetes }}' -p path)" >> "$GITHUB_ENV"
      - run: make test-apiserver
