# Together, these documents use every key of the schema.
node: {id: 1, region: eu, priority: 10}
data_dir: data
data_key_file: data.key
admin_key_file: admin.key
backup_dir: backups
backup:
  bucket:
    url: s3://backups/gate
    endpoint: http://127.0.0.1:8333
    region: eu-west-1
    access_key_id: {env: BACKUP_KEY_ID}
    secret_access_key: {file: backup.secret}
    session_token: {command: [cat, backup.token]}
    kms_key_id: alias/gate
    instance_credentials: false
  retention_seconds: 600
  base_interval_seconds: 86400
archive:
  bucket: {url: "file:///mnt/archive/gate"}
  after_seconds: 7776000
  readable: true
  keep_replaced_seconds: 2592000
executor_drain_seconds: 60
erasure_delay_seconds: 3600
disk_reserve_bytes: 1000000
disk_quota_bytes: 1000000000
disk_stop_bytes: 0
disk_ballast_bytes: 0
http:
  listen: 127.0.0.1:4000
  advertise: localhost:4000
  tls: {certificate: node.pem, key: node.key, client_ca: ca.pem, require_client_certificate: true}
grpc: {listen: "[::1]:4001"}
metrics: {listen: "127.0.0.1:4003", plaintext: true}
peer:
  listen: 127.0.0.1:4002
  advertise: localhost:4002
  tls: {ca: peer/ca.pem, certificate: peer/node.pem, key: peer/node.key}
cluster:
  profile: regional
  initialise: true
  ask_first: {2: "localhost:4012"}
  hold_feature_level: true
  snapshot_bytes_per_second: 1000000
  snapshot_entries: 1000
  log_kept_entries: 1000
registration: {open: true}
log: {format: json, filter: info}
sinks: {files: {archive: audit.ndjson}}
---
node: {id: 2}
data_dir: data
http: {listen: "127.0.0.1:4010"}
peer: {listen: "127.0.0.1:4012"}
cluster: {join: {ask: {1: "localhost:4002"}, token_file: join.token, learner: true}}
trusted_proxies: [10.0.8.0/24, 10.0.9.4]
oidc:
  issuer: https://localhost/people
  client_id: gate
  client_secret: "${secret:token}"
  client_auth: basic
  redirect_urls: ["https://localhost/"]
  scopes: [email]
  name: Staff
  session_seconds: 3600
  audiences: [api]
  accept_id_tokens: true
  groups_claim: teams
  email: trusted
  roles: [{when: {groups: staff}, role: reviewer, namespace: blue, name: staff, owner_claim: upn}]
workload_issuers:
  ci:
    issuer: https://localhost/ci
    audiences: [api]
    accept_id_tokens: true
    jwks_url: https://localhost/keys
    credential: "${secret:token}"
    ca_file: ca.pem
    roles: [{when: {repository_id: 4711, protected: true}, role: agent, owner: platform}]
audit:
  public: true
  witnesses: [{key: witness+9ce3e2be+BNdamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea, url: "https://localhost/"}]
outbound:
  allow: [127.0.0.0/8, "::1/128"]
  webhooks_allow: [127.0.0.0/8]
  ca_file: ca.pem
  page_url: https://localhost
  proxy:
    url: http://localhost:3128
    user: gate
    password: "${secret:token}"
    bypass: [localhost]
    remote_dns: ["*.example"]
    webhooks_remote_dns: ["*.example"]
secrets:
  token: {env: TOKEN, hosts: [localhost], namespaces: [default]}
  from_file: {file: token, hosts: [localhost]}
  from_command: {command: [echo, token], hosts: [localhost]}
  refreshed:
    hosts: [localhost]
    oauth2:
      token_url: https://localhost/token
      client_id: gate
      client_secret: {env: TOKEN}
      client_auth: basic
      scopes: [write]
      parameters: {audience: api}
      refresh_token: {command: [echo, token]}
  signed:
    hosts: [localhost]
    oauth2:
      token_url: https://localhost/token
      client_id: gate
      jwt_bearer: {key: {file: node.key}, subject: gate, audience: api}
---
node: {id: 1}
data_dir: data
http: {listen: 127.0.0.1:4000}
backup:
  bucket: {url: gs://backups/gate, endpoint: "http://127.0.0.1:8333", service_account_file: account.json}
archive:
  bucket: {url: az://archive/gate, endpoint: "http://127.0.0.1:8333", account: acme, account_key: {env: ACCOUNT_KEY}}
