# A tag makes the image, the chart and the wheel. The image has a bill of materials and provenance, and is signed without keys.
name: release
on:
  push: {tags: ["v*"]}
  pull_request: {paths: [Dockerfile, "requirements*.lock", .dockerignore, "helm/**", .github/workflows/release.yaml]}
permissions: {contents: read}
jobs:
  test:
    uses: ./.github/workflows/test.yaml
  image:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions: {contents: read, packages: write, id-token: write, attestations: write}
    outputs: {image: "${{ steps.names.outputs.image }}"}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      # The chart uses the same two names. Registries accept only lower case.
      - id: names
        run: |
          version="$(sed -n 's/^__version__ = "\(.*\)"/\1/p' daemon/__init__.py)"
          if [ "$GITHUB_EVENT_NAME" = push ] && [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "The tag is $GITHUB_REF_NAME, but daemon/__init__.py has the version $version" >&2
            exit 1
          fi
          printf 'image=ghcr.io/%s\nversion=%s\n' "${GITHUB_REPOSITORY,,}" "$version" >> "$GITHUB_OUTPUT"
      - uses: docker/setup-qemu-action@99012661954931238ded8c8b007157a8430204e1 # v4.4.0
        with: {platforms: arm64}
      - uses: docker/setup-buildx-action@f87e5991a6d7451dcb8d9637bfbc97413f497069 # v4.4.1
      - if: github.event_name == 'push'
        uses: docker/login-action@8aa5831fb8d48d8f76594c7ddde61ae58019f550 # v4.8.0
        with: {registry: ghcr.io, username: "${{ github.actor }}", password: "${{ secrets.GITHUB_TOKEN }}"}
      - id: build
        uses: docker/build-push-action@c3c9e263c25d99ce0380d002d59b67737d91b0dc # v7.4.0
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          push: ${{ github.event_name == 'push' }}
          tags: |
            ${{ steps.names.outputs.image }}:${{ steps.names.outputs.version }}
            ${{ steps.names.outputs.image }}:v${{ steps.names.outputs.version }}
          build-args: |
            VERSION=${{ github.ref_name }}
            REVISION=${{ github.sha }}
          sbom: true
          provenance: mode=max
      - if: github.event_name == 'push'
        uses: sigstore/cosign-installer@881c63bd87e38389154debd8331404ce7ca8a3ab # v4.1.4
      - if: github.event_name == 'push'
        run: cosign sign --yes "${{ steps.names.outputs.image }}@${{ steps.build.outputs.digest }}"
  chart:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions: {contents: read, packages: write, id-token: write}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: azure/setup-helm@1a275c3b69536ee54be43f2070a358922e12c8d4 # v4.3.1
      - run: helm lint helm/pullback --set 'rbac.namespaces={shop}'
      # What the alerts link to: the runbook at this version.
      - if: github.event_name == 'push'
        run: |
          echo "home: $GITHUB_SERVER_URL/$GITHUB_REPOSITORY" >> helm/pullback/Chart.yaml
          sed -i "s|^  repository: pullback$|  repository: ${{ needs.image.outputs.image }}|" helm/pullback/values.yaml
      - run: helm package helm/pullback --destination dist --version "${GITHUB_REF_NAME#v}" --app-version "${GITHUB_REF_NAME#v}"
        if: github.event_name == 'push'
      - if: github.event_name == 'push'
        run: |
          echo "${{ secrets.GITHUB_TOKEN }}" | helm registry login ghcr.io -u "${{ github.actor }}" --password-stdin
          helm push dist/*.tgz "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
  wheel:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions: {contents: write}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: |
          python3 -m venv "$RUNNER_TEMP/build"
          "$RUNNER_TEMP/build/bin/pip" install --require-hashes -r requirements-build.lock
          "$RUNNER_TEMP/build/bin/pip" wheel --no-index --no-deps --no-build-isolation --wheel-dir dist .
      - if: github.event_name == 'push'
        env: {GH_TOKEN: "${{ secrets.GITHUB_TOKEN }}"}
        run: gh release create "$GITHUB_REF_NAME" dist/*.whl --verify-tag --generate-notes
