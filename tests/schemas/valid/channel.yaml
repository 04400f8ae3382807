# Together, these documents use every key of the schema.
kind: webhook
url: https://localhost/
secret: "${secret:token}"
events: [held]
resources: ["*"]
groups: [sales]
---
kind: slack
url: "${secret:token}"
show_values: true
events: [held]
resources: ["*"]
groups: [sales]
---
kind: slack_app
url: https://localhost/api
token: "${secret:token}"
signing_secret: "${secret:token}"
channel: C0123ABCDEF
users: {U0123ABCDEF: agt_REVIEWER}  # The tests put in the id of a real reviewer.
show_values: true
events: [held]
resources: ["*"]
groups: [sales]
---
kind: email
server: {host: localhost, port: 465, user: gate, password: "${secret:token}"}
from: gate@shop.example
to: [ann@shop.example]
show_values: true
events: [held]
resources: ["*"]
groups: [sales]
---
{kind: email, server: {host: localhost, tls: off}, from: a@shop.example, to: [b@shop.example], events: [held]}
---
kind: json
url: https://localhost/
headers: {Authorization: "${secret:token}"}
body: {text: "{{ summary }}"}
merge: true
events: [held]
resources: ["*"]
groups: [sales]
