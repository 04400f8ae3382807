# A mail with a link to the review page, for intents that need the group `security`.
kind: email
server: { host: smtp.acme.example, user: gate, password: "${secret:smtp_password}" }
from: Quorum Gate <gate@acme.example>
to: [security@acme.example]
groups: [security]
