# Together, these documents use every key of the schema.
{kind: webhook, from: now, url: "https://localhost/", secret: "${secret:token}"}
---
{kind: syslog, from: now, host: localhost, port: 514, transport: tcp}
---
{kind: otlp, from: now, url: "https://localhost/v1/logs", headers: {Authorization: "${secret:token}"}}
---
{kind: file, from: now}
