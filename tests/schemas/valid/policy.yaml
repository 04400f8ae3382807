# Together, these documents use every key of the schema.
lists: {vendors: [ACME-7]}
expressions: {is_large: payload.amount > 5}
resources_complete: false
resources:
  billing.refund:
    schema: {type: object}
    amount: {value: payload.amount, currency: USD, unit: minor, decimals: {ISK: 2}}
    subjects: {order: payload.order, customer: {id: payload.customer, compare: ignore_case}}
    operation: create
    recipients: [payload.to]
    attachments: payload.files
    mime: payload.raw
    dialect: mysql
    harmless_functions: [shop.tax]
    programs: {known: [git, [rm, mv]], stop_words: [install]}
lookups:
  order: {destination: shop, id: payload.order, pin: [payee.iban, total], accept: [cached], schema: {type: object}}
  flights: {destination: shop, for_each: payload.flights, path: "/flights/{item}", follow_links: true, retry_for: 10m}
  lines: {destination: shop, query: select * from lines where id = $1, params: [payload.id], rows: all, pin: all}
gates:
  - name: refunds
    formerly: credits
    visible_to: [finance]
    resource: billing.refund
    trigger: write
    when: {if: expr.is_large, message: Ask first.}
    title: Refund {{amount}}
    key_fields: [amount]
    mode: enforce
    records: refunds
    policies: [block_if_pii, require_approval_if_clears, require_approval_if_template_error]
  - {name: one, resource: [one, single], one_record: true, policies: {require_approval_over: 5}}
  - {name: clears, resource: clears, policies: [require_approval_if_clears: {except: [note]}]}
  - {name: parts, resource: parts, parts: [lines], keys: [email], policies: [auto_approve_under: 5]}
---
gate:
  endpoint: http://127.0.0.1:4000
  api_key: ${QGATE_API_KEY}
  default_policy: {require_approval: always, message: Ask first.}
  resources: {crm.*: {policies: [require_approvals: 2]}}
  freeze: {persons_to_unfreeze: 2}
  retain_payload_days: 90
  quotas:
    per_agent: {requests_per_second: 20, bytes_per_second: 1000}
    per_owner: {intents_per_day: 100}
    per_namespace: {stored_bytes_per_day: 1000}
---
require_approval_over: {over: 99.5, count: amount, message: Ask first.}
auto_approve_under: {under: 5, count: amount, message: Ask first.}
require_approval_for: org_wide
require_approval_when: payload.amount > 5
block_when: payload.amount < 0
require_approvals: {group: sales, count: 2, escalate: {after: 4h, to: leads}, message: Ask first.}
reviser_may_approve: false
require_digest: true
expires_after: 7 days
require_profile: crm.import.v1
environments: {staging: {require_approval_over: 1000}}
---
require_approval_over: {over: 100, records: contacts}
auto_approve_under: {under: 5, records: contacts}
require_approvals: {all_of: [{group: sales, count: 2, escalate: {after: 10m, to: leads}}], message: Ask first.}
block_if_terms: [guarantee, 4711]
block_if_pii: [iban]
allowed_recipients: [example.com]
allowed_types: [csv]
destinations: [crm.import]
field_checks:
  - {path: amount, required: true, min: 0, max: 5.5, max_length: 9, pattern: "^[0-9]", message: Too much.}
rate_limits: {per_agent_per_hour: 5, per_agent_per_day: 50, of: gate, message: Slow down.}
---
require_approval_over: {over: 100, within: 1h, per: [agent.id], message: Ask first.}
budgets:
  - {name: daily, sum: record.amount, currency: USD, max: 9, per: agent.id, within: PT24H, over: block}
  - {name: monthly, distinct: record.id, max: payload.max, each: month, timezone: UTC, message: Wait.}
require_earlier: {resource: staging, same: payload.a, same_as: payload.b, within: 1d, outcome: block}
hold_after: {resource: accounts, within: 1d, message: Wait.}
hold_during: {days: [fri, Saturday], from: "15:00", to: "24:00", timezone: UTC, message: Wait.}
idempotency_key: {window_seconds: 60, keys: [a, b]}
---
require_approval_over: {over: 100, each: day, timezone: UTC}
hold_during: [{days: [mon], from: "18:00", to: "7:00", timezone: UTC}]
idempotency_key: {window_seconds: 60, key: id, per_record: true, normalize: [case], message: Done.}
require_approval_if_template_error: {patterns: ["{{*}}"], fields: [subject], message: Fill it in.}
require_approval_if_clears: {over: 1, fields: [phone], message: Ask first.}
require_approval_if_changes_over: {percent: 20, fields: [price], message: Ask first.}
---
# Options that stand next to their rule.
gate:
  default_policy:
    - {require_approval_over: 5, count: amount}
    - {require_approval_over: 5, within: 1h}
    - {auto_approve_under: 5, records: contacts}
    - {idempotency_key: null, window_seconds: 60, key: id, per_record: true, normalize: [case]}
    - {idempotency_key: null, window_seconds: 60, keys: [a, b]}
    - {require_approval_if_template_error: null, patterns: ["{{*}}"], fields: [subject]}
    - {require_approval_if_clears: null, over: 1}
    - {require_approval_if_changes_over: null, percent: 20}
---
# Keys that have no effect.
mode: shadow
on_expiry: escalate
on_no_response: defer
approval_channel: slack
delivery: {}
expiry_minutes: 60
id: old
notes: Imported.
---
# A file with declarations only.
lists: {limits: [1, 2.5]}
---
lookups:
  centre: {destination: shop, id: payload.centre}
gates:
  - name: invoices
    resource: billing.invoice
    policies:
      - require_approvals: {from: lookup.centre.owner, fallback: sales, count: 2, escalate: {after: 4h, to: leads}, message: Ask first.}
  - name: orders
    resource: billing.order
    policies:
      - require_approvals:
          all_of:
            - from: {by: payload.centre, table: {CC-1: ann@acme.example, CC-2: [bob@acme.example, sales]}}
              fallback: sales
              count: 2
              escalate: {after: 4h, to: leads}
  - name: files
    resource: files.delete
    policies:
      - require_approval_when: {if: payload.amount > 5, message: Ask first., owner_may_confirm: true}
---
# Rules with their own approvers.
gate:
  default_policy:
    - {require_approval: always, approvers: 2}
    - require_approval_when: {if: payload.amount > 5, approvers: {group: sales, count: 2, escalate: {after: 4h, to: leads}}}
    - require_approval_over: {over: 5, approvers: {all_of: [{group: sales}]}}
    - require_approval_over: {over: 5, within: 1h, approvers: 2}
    - auto_approve_under: {under: 5, approvers: 2}
    - budgets: [{name: yearly, max: 9, each: year, approvers: 2}]
    - hold_after: {resource: accounts, within: 1d, approvers: 2}
    - hold_during: {timezone: UTC, approvers: 2}
    - require_approval_if_template_error: {approvers: 2}
    - require_approval_if_clears: {approvers: 2}
    - require_approval_if_changes_over: {percent: 20, approvers: 2}
