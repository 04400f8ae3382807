# Quorum Gate as an image on Debian; `make package` makes a smaller one without Docker. From the
# root of the repository:
#
#   docker build -f deploy/Dockerfile -t quorum-gate .
#       builds the binary without profile-guided optimisation: some 20 minutes on two cores
#   make dist && docker build -f deploy/Dockerfile -t quorum-gate --target runtime-prebuilt .
#       uses that faster binary; it must come from a system whose C library is not newer than that
#       of the image
#
# The image runs `qgate serve --config /etc/quorum-gate/node.yaml` as user 10001 and stores
# everything below /var/lib/quorum-gate. Allow it time to stop: docker stop -t 160.

ARG DEBIAN=bookworm
ARG RUST=1.95

FROM rust:${RUST}-${DEBIAN} AS builder
RUN apt-get update \
    && apt-get install -y --no-install-recommends g++ libclang1-14 libclang-common-14-dev \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /source
COPY . .
RUN cargo build --profile dist --locked --workspace --bin qgate --bin qgate-verify \
    && mv target/dist/qgate target/dist/qgate-verify /usr/local/bin \
    && rm -rf target

FROM debian:${DEBIAN}-slim AS base
RUN if ! test -s /etc/ssl/certs/ca-certificates.crt; then \
        apt-get update \
        && apt-get install -y --no-install-recommends ca-certificates \
        && rm -rf /var/lib/apt/lists/*; \
    fi
RUN groupadd --gid 10001 qgate \
    && useradd --uid 10001 --gid 10001 --no-create-home --home-dir /var/lib/quorum-gate \
        --shell /usr/sbin/nologin qgate \
    && install -d -m 0755 /etc/quorum-gate \
    && install -d -m 0700 -o qgate -g qgate /var/lib/quorum-gate /var/lib/quorum-gate/data
USER 10001:10001
WORKDIR /var/lib/quorum-gate
# http, grpc, peer, metrics
EXPOSE 4000 4001 4002 4003
STOPSIGNAL SIGTERM
# Liveness, not readiness: without a majority a restart does not help.
HEALTHCHECK --interval=10s --timeout=8s --start-period=60s --retries=3 CMD ["qgate", "health"]
ENTRYPOINT ["qgate"]
CMD ["serve", "--config", "/etc/quorum-gate/node.yaml"]

FROM base AS runtime-prebuilt
ARG BINARY=target/dist/qgate
COPY --chmod=0755 ${BINARY} /usr/local/bin/qgate

FROM base AS runtime
COPY --from=builder /usr/local/bin/qgate /usr/local/bin/qgate-verify /usr/local/bin/
