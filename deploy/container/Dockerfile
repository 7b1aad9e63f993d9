# The image installs the Debian package. Build it from the root of the repository:
#
#   docker build -t ember-cluster -f deploy/container/Dockerfile .
#
# With `--build-context package=.build/debian`, the build uses the package from deploy/debian/build
# instead of compiling. Both base images must use the same Debian release.

ARG SWIFT_IMAGE=swift:6.3-bookworm
ARG BASE_IMAGE=debian:bookworm-slim

FROM ${SWIFT_IMAGE} AS build
WORKDIR /source
COPY . .
RUN --mount=type=cache,target=/source/.build \
    DEB_BUILD_OPTIONS=noautodbgsym deploy/debian/build --output /package

FROM scratch AS package
COPY --from=build /package/ /

FROM ${BASE_IMAGE}
# Create the user first, because volumes need a fixed UID. The Helm chart's hooks use jq.
RUN --mount=type=bind,from=package,target=/package \
    groupadd --gid 10001 ember \
    && useradd --uid 10001 --gid ember --home-dir /var/lib/ember --shell /usr/sbin/nologin ember \
    && apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
        /package/ember-cluster_*.deb ca-certificates jq \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/*
COPY deploy/container/ember-init /usr/local/bin/

LABEL org.opencontainers.image.title="ember-cluster" \
    org.opencontainers.image.description="A key-value store that is compatible with Redis Cluster"
USER 10001:10001
ENV EMBER_DATA_DIR=/var/lib/ember
VOLUME /var/lib/ember
EXPOSE 6379 7379 16379 16379/udp
ENTRYPOINT ["ember-init", "ember-node"]
CMD []
