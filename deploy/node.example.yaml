# One node of a cluster of three, each in a region of its own. This is node 1, which creates the
# cluster; comments say what differs on nodes 2 and 3. docs/guides/operate/deployment.md explains
# it.
#
# Check a configuration without starting anything:  qgate serve --config node.yaml --check
# Unknown keys are errors, with their line. Relative paths are relative to this file.

node:
  id: 1                   # from 1, unique, and never reused, not even after a loss
  region: eu-central      # for people, and for `qgate cluster status`
  priority: 10            # the up-to-date voter with the highest becomes leader; default 0

# Everything durable; a disk of its own, on which fsync is reliable. Next to it the node creates
# <data_dir>.initialised once it has created its cluster: with that file and an empty directory it
# does not start.
data_dir: /var/lib/quorum-gate/data

# Below this many free bytes on that disk nothing new is accepted; by default a share of the disk.
# disk_reserve_bytes: 2000000000

# Directory for backups of `qgate cluster backup`; copy them to another machine. Without it there
# are none.
backup_dir: /var/lib/quorum-gate/backups

# Continuous backup to S3 or a shared directory (docs/guides/operate/backup.md).
# backup: {bucket: {url: "file:///mnt/backups/gate"}}

# Moves finished intents to S3 or a shared directory after 90 days (docs/reference/storage.md).
# archive: {bucket: {url: "file:///mnt/archive/gate"}}

# Decrypts the stored data and the backups; the same file on all nodes. Never store it in data_dir,
# and never lose it.
data_key_file: /etc/quorum-gate/data.key

# Where the first admin's key is written when the cluster is created; move it to a safe place. Only
# on node 1.
admin_key_file: /var/lib/quorum-gate/admin.key

# For agents, people and scripts. On other addresses than loopback it needs `tls`, or
# `plaintext: true` behind a TLS proxy.
http:
  listen: "127.0.0.1:4000"
  advertise: "gate-1.example:443"
  # tls: {certificate: /etc/quorum-gate/http.pem, key: /etc/quorum-gate/http.key}

# The same over gRPC (docs/reference/api.md); without this section there is no gRPC.
grpc:
  listen: "127.0.0.1:4001"

# For the other nodes, over mutual TLS. The certificate's name is node-<id>.<cluster id>.qgate.internal.
# The files are reloaded while the node runs, so that certificates are replaced without a restart.
peer:
  listen: "0.0.0.0:4002"
  advertise: "10.0.1.10:4002"     # its address for the other nodes
  tls:
    ca: /etc/quorum-gate/ca.pem
    certificate: /etc/quorum-gate/node.pem
    key: /etc/quorum-gate/node.key

# For Prometheus, without authentication: let nobody else reach it.
metrics:
  listen: "10.0.1.10:4003"
  plaintext: true

cluster:
  # How long nodes wait for each other: lan (one site), continental (round trips up to 60 ms),
  # regional (up to 200 ms), global. The same on all nodes.
  profile: regional
  # Node 1 creates the cluster, once. Remove the line when the others have joined.
  initialise: true
  # Nodes 2 and 3 have this instead: the nodes to ask, and the token of `qgate cluster token`.
  # join:
  #   ask: {1: "10.0.1.10:4002"}
  #   token_file: /etc/quorum-gate/join.token
  # Keeps a way back to the previous release after an upgrade, until `qgate cluster raise-level`.
  # hold_feature_level: true
  # Bandwidth limit of snapshots that are sent to other nodes.
  snapshot_bytes_per_second: 20000000
  # A snapshot is created after this many entries, and this many stay in the log after it for nodes
  # that were down; these are the defaults. A follower that lags by more than the second is sent a
  # snapshot: with a small value, and many entries a second, that is soon.
  # snapshot_entries: 50000
  # log_kept_entries: 20000

# Sign-in by OpenID Connect for people, and the provider's JWTs as bearer tokens for programs
# (docs/guides/operate/sign-in.md). The same on all nodes; declare the secret `oidc` below.
# oidc:
#   issuer: https://login.example/realms/staff
#   client_id: quorum-gate
#   client_secret: ${secret:oidc}
#   redirect_urls: ["https://gate.example/", "https://gate-1.example/"]
#   audiences: ["https://gate.example/api"]
#   roles:
#     - {when: {groups: gate-reviewers}, role: reviewer}
#     - {when: {client_id: crm-bot}, role: agent, owner: sales-ops}
# Tokens of Kubernetes or GitHub Actions: `workload_issuers` (docs/reference/sign-in.md).

# Lets everybody read the hashes and signed heads of the audit tree over HTTP, without a key, never
# the content of its leaves (docs/guides/audit/log.md). By default a key is needed.
# audit: {public: true}
# Outside witnesses that cosign the tree: `witnesses: [{key: "NAME+ID+KEY", url: "https://..."}]`
# below the same key.

# Where calls to destinations and notifications may go: public addresses, and the networks named here.
outbound:
  allow: ["10.20.0.0/16"]
  webhooks_allow: []              # the same for webhooks that agents register
  # ca_file: /etc/quorum-gate/internal-ca.pem   # certificate authorities besides the system's
  # page_url: https://gate.example              # address of the review page, for links in messages

# Secrets that documents name as ${secret:NAME}: from a file, an environment variable, or a command;
# and the hosts that may receive them. On all nodes, since any of them may become leader.
secrets:
  crm_key: {file: /etc/quorum-gate/secrets/crm.key, hosts: ["*.crm.example"]}
  slack_url: {env: SLACK_URL, hosts: ["hooks.slack.com"], namespaces: [default]}

# Files that sinks of kind `file` write the audit log to, by the name of the sink
# (docs/reference/sinks.md).
# sinks: {files: {archive: /var/log/quorum-gate/audit.ndjson}}

# How long calls in flight may continue when the node is told to stop. The service manager must wait
# longer: TimeoutStopSec of the unit, stop_grace_period of the compose file.
executor_drain_seconds: 130

log:
  format: json                    # or text
  filter: "info,openraft=warn"
