listen: 127.0.0.1:4012
ca_dir: proxy-ca
names: [proxy.localhost]
lease: 30s
expires_in: 1h
pass_through: ["*.localhost:8443"]
outbound: {allow: [127.0.0.0/8], ca_file: ca.pem}
secrets:
  shop: {env: TOKEN, hosts: [localhost]}
clients:
  bot: {token: {command: [echo, token-of-the-client]}, api_key: {env: KEY}}
services:
  stripe: {use: stripe}
  shop:
    origin: https://localhost
    aliases: [shop.localhost]
    listen: 127.0.0.1:4013
    credentials: {Authorization: "Bearer ${secret:shop}"}
    forward_headers: [Shop-Account]
    drop_headers: [Shop-Client]
    idempotency_header: Request-Id
    formats: [json, form, text, binary]
    strip_prefixes: [/api]
    wait: 0s
    repeat_window: 10m
    key_lifetime: 30d
    honours_keys_for: 24h
    timeout: 2m
    failed_without_effect: [400]
    failed_when: {ok: [false]}
    unknown_when: {error: [internal_error]}
    graphql_failed_when: {extensions.code: [THROTTLED]}
    routes:
      - {match: "* /oauth/**", refuse: It hands out credentials.}
      - {match: "POST /orders/{id}/tips", resource: tips, query: [note], to_payload: [id], repeats: true}
      - {match: "PUT|PATCH /contacts/{id}", resource: contacts, record: id}
      - {match: POST /graphql, resource: graphql, graphql: true, twins: {addTip: [tips]}}
      - {match: POST /messages, resource: messages, multipart: true, lists: [to], ignore: [meta.sent_at]}
      - {match: "POST /{repo}.git/git-receive-pack", resource: git.push, git: true}
      - {match: [GET /**, POST /search], read: true}
