# A cluster of three nodes on one machine, for evaluation:
#
#   docker compose -f deploy/compose.yaml up --build
#   docker compose -f deploy/compose.yaml exec node-1 cat /var/lib/quorum-gate/admin.key
#   curl -s http://127.0.0.1:4000/readyz
#
# `setup` creates certificates and keys, once; node 1 creates the cluster; `join` asks it for a
# token, with which nodes 2 and 3 join. Later starts reuse all of that. Three nodes on one machine
# survive the failure of a process, not of the machine: docs/guides/operate/deployment.md describes
# a production cluster.
#
# Callers are served plain text, on loopback alone. QGATE_TARGET=runtime-prebuilt uses the binary
# of `make dist` instead of building one, which saves half an hour.

x-image: &image
  image: quorum-gate:local
  build:
    context: ..
    dockerfile: deploy/Dockerfile
    target: ${QGATE_TARGET:-runtime}
    args:
      BINARY: ${QGATE_BINARY:-target/dist/qgate}

x-node: &node
  <<: *image
  restart: unless-stopped
  # Longer than the graceful shutdown of a node: 10 s for requests, 130 s for calls in flight
  # (executor_drain_seconds), 10 s for notifications.
  stop_grace_period: 160s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  setup:
    <<: *image
    user: "0:0"
    network_mode: none
    entrypoint: ["/bin/sh", "/setup.sh"]
    command: []
    volumes:
      - ./compose/setup.sh:/setup.sh:ro
      - authority:/authority
      - node-1:/nodes/1
      - node-2:/nodes/2
      - node-3:/nodes/3
    healthcheck: {disable: true}

  node-1:
    <<: *node
    depends_on:
      setup: {condition: service_completed_successfully}
    volumes:
      - ./compose/node-1.yaml:/etc/quorum-gate/node.yaml:ro
      - node-1:/var/lib/quorum-gate
      - data-1:/var/lib/quorum-gate/data
    ports: ["127.0.0.1:4000:4000", "127.0.0.1:4003:4003"]

  # Not before node 1 is ready, which `join` itself waits for: on later starts node 1 is not ready
  # before another node is, and no node would start.
  join:
    <<: *image
    depends_on:
      node-1: {condition: service_started}
    entrypoint: ["/bin/sh", "/join.sh"]
    command: []
    environment: {QGATE_ENDPOINT: "http://node-1:4000", QGATE_API_KEY: "${QGATE_API_KEY:-}"}
    volumes:
      - ./compose/join.sh:/join.sh:ro
      - node-1:/nodes/1:ro
      - node-2:/nodes/2
      - node-3:/nodes/3
    healthcheck: {disable: true}

  node-2:
    <<: *node
    depends_on:
      join: {condition: service_completed_successfully}
    volumes:
      - ./compose/node-2.yaml:/etc/quorum-gate/node.yaml:ro
      - node-2:/var/lib/quorum-gate
      - data-2:/var/lib/quorum-gate/data
    ports: ["127.0.0.1:4010:4000", "127.0.0.1:4013:4003"]

  node-3:
    <<: *node
    depends_on:
      join: {condition: service_completed_successfully}
    volumes:
      - ./compose/node-3.yaml:/etc/quorum-gate/node.yaml:ro
      - node-3:/var/lib/quorum-gate
      - data-3:/var/lib/quorum-gate/data
    ports: ["127.0.0.1:4020:4000", "127.0.0.1:4023:4003"]

volumes:
  # The authority's key: whoever has it can impersonate any node.
  authority:
  # The identity of a node: certificate, data key, token. Separate from its data, so that a node
  # that lost its data does not start as a new one.
  node-1:
  node-2:
  node-3:
  data-1:
  data-2:
  data-3:
