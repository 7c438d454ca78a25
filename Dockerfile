# Needs Docker 25 or newer.
# Base images and downloads are pinned by digest, Python packages by hash. `make lock` updates the hashes. For the digests of
# the python image, see github.com/docker-library/repo-info.
FROM python:3.15-slim-trixie@sha256:d802f03223b9e00604cd54574bcac1a4638914c43683d3f0afd6ebee35f25313 AS base

FROM base AS build
WORKDIR /src
COPY requirements.lock requirements-build.lock ./
RUN python -m venv /opt/pullback \
 && /opt/pullback/bin/pip install --no-cache-dir --disable-pip-version-check --require-hashes -r requirements.lock \
 && python -m venv /opt/build \
 && /opt/build/bin/pip install --no-cache-dir --disable-pip-version-check --require-hashes -r requirements-build.lock
COPY pyproject.toml README.md LICENSE ./
# .dockerignore excludes daemon/sandbox, so the image contains no demo and no test tools.
COPY daemon ./daemon
RUN /opt/build/bin/pip wheel --no-index --no-deps --no-build-isolation --wheel-dir /dist . \
 && /opt/pullback/bin/pip install --no-cache-dir --disable-pip-version-check --no-index --no-deps /dist/*.whl \
 && /opt/pullback/bin/pip uninstall --yes pip

# cosign verifies images for checks of kind `signature`. The checksums are those in action.yml of
# sigstore/cosign-installer, commit 881c63b.
FROM scratch AS cosign-amd64
ADD --chmod=0755 --checksum=sha256:912502def4baf810eaf36b210a4f51e1da214f9f6d664e2a9a2154cfc67ee0d6 \
    https://github.com/sigstore/cosign/releases/download/v3.1.5/cosign-linux-amd64 /cosign
FROM scratch AS cosign-arm64
ADD --chmod=0755 --checksum=sha256:516893301e9ec0f2594edfcf8f943ec3b3ba96f3aad2b507eff2b71e644e5fca \
    https://github.com/sigstore/cosign/releases/download/v3.1.5/cosign-linux-arm64 /cosign
FROM cosign-${TARGETARCH} AS cosign

FROM base
ARG VERSION=dev
ARG REVISION=unknown
LABEL org.opencontainers.image.title="pullback" \
      org.opencontainers.image.description="Sets a canary's traffic to 0% when an alert fires" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
COPY --from=cosign /cosign /usr/local/bin/cosign
COPY --from=build /opt/pullback /opt/pullback
ENV PATH=/opt/pullback/bin:$PATH PYTHONDONTWRITEBYTECODE=1 PYTHONUNBUFFERED=1
# Any uid works. The file system can be read-only, except /tmp for checks of kind `signature`.
USER 65532:65532
EXPOSE 8080
HEALTHCHECK --interval=10s --timeout=3s --start-period=10s \
  CMD ["python", "-c", "import urllib.request as r; r.urlopen('http://127.0.0.1:8080/healthz', timeout=2)"]
ENTRYPOINT ["pullback"]
CMD ["serve"]
