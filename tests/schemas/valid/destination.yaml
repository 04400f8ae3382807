# Together, these documents use every key of the schema.
kind: http
request: {method: put, url: "https://localhost/", headers: {Version: 2}, body: {id: "{{ payload.id }}"}, timeout: 5s}
idempotency: header
idempotency_key_lifetime: 24h
success: {status: [200-204], when: {ok: true}}
failed_without_effect: [400]
retry: [503]
quota_exceeded: [429]
read_only: false
environment: prod
execute: on_request
concurrency: 4
order_by: customer.id
if_unreachable: wait
---
kind: http
read_only: true
url: https://localhost/
headers: {Authorization: "${secret:token}"}
timeout: 500ms
environment: prod
concurrency: 4
---
kind: rest
read: {url: "https://localhost/{{ record.id }}", records_at_a_time: 1}
write: {url: "https://localhost/{{ record.id }}"}
precondition: etag
---
kind: rest
headers: {Authorization: "${secret:token}"}
read:
  method: POST
  url: https://localhost/search
  headers: {Version: 2}
  body: "{{ ids }}"
  timeout: 5s
  records_at_a_time: 50
  list: found
  id: key
  fields: attributes
write:
  method: POST
  url: https://localhost/batch
  headers: {Version: 2}
  body: "{{ records }}"
  timeout: 5s
  records_at_a_time: 50
  results: {list: results, id: key, when: {success: true}}
idempotency: header
idempotency_key_lifetime: 24h
quota_exceeded: {status: [429]}
drift: none
reads_late: 2s
parallel_writes: true
names: {score: Score__c}
environment: prod
execute: on_request
concurrency: 4
order_by: customer.id
if_unreachable: wait
---
kind: postgres
connect: {host: localhost, port: 5432, database: crm, user: gate, password: "${secret:token}", tls: off}
table: public.contacts
key: id
columns: [email]
operations: [insert]
also_changes: [public.history]
statement_timeout: 5s
lock_timeout: 1s
drift: none
read_only: false
environment: prod
execute: on_request
concurrency: 4
order_by: customer.id
---
kind: postgres
connect: {host: localhost, database: crm, user: gate}
statements: [delete]
effects: public.effects
---
kind: smtp
server: {host: localhost, port: 465, user: gate, password: "${secret:token}"}
from: gate@shop.example
each: messages
to: "{{ message.to }}"
subject: Hello
text: Hello
html: <p>Hello</p>
timeout: 5s
environment: prod
execute: on_request
concurrency: 4
order_by: customer.id
if_unreachable: wait
---
{kind: smtp, server: {host: localhost, tls: off}, from: a@shop.example, to: b@shop.example, subject: Hi, text: Hi}
---
{kind: worker, environment: prod}
