# Salesforce's REST API, with the resources of the pack `crm`. Set `origin` to your My Domain.
#
# An update has a preview and can be undone if its resource has a `rest` destination with
# `execute: on_request`. Other objects, such as User, are held until you add routes for them. So are
# composite and bulk requests, which can write to any object.
credentials: { Authorization: "Bearer ${secret:salesforce}" }
forward_headers: [Sforce-Auto-Assign, Sforce-Call-Options, Sforce-Duplicate-Rule-Header, Sforce-Query-Options]
drop_headers: [X-PrettyPrint]
formats: [json]
routes:
  - match:
      - "* /services/oauth2/**"
      - "* /services/Soap/**"
      - "* /secur/**"
      - "* /services/data/{version}/sobjects/{object}/{id}/password"
    refuse: It hands out credentials. Give the client any session id instead of a login.
  - match:
      - "* /services/data/{version}/tooling/executeAnonymous/**"
      - "* /services/data/{version}/tooling/runTests*/**"
    refuse: It runs Apex code, even with GET.
  # Apex endpoints are not listed, because their GET can write.
  - match:
      - GET /services/data/**
      - POST /services/data/{version}/composite/sobjects/{object}
      - POST /services/data/{version}/jobs/query
      - POST /services/data/{version}/parameterizedSearch
    read: true

  - { match: "POST /services/data/{version}/sobjects/Account", resource: crm.accounts.create }
  - { match: "PATCH /services/data/{version}/sobjects/Account/{id}", resource: crm.accounts, record: id }
  - { match: "DELETE /services/data/{version}/sobjects/Account/{id}", resource: crm.accounts.delete, to_payload: [id] }

  - { match: "POST /services/data/{version}/sobjects/Case", resource: crm.cases.create }
  - { match: "PATCH /services/data/{version}/sobjects/Case/{id}", resource: crm.cases, record: id }
  - { match: "DELETE /services/data/{version}/sobjects/Case/{id}", resource: crm.cases.delete, to_payload: [id] }

  - { match: "POST /services/data/{version}/sobjects/Contact", resource: crm.contacts.create }
  - { match: "PATCH /services/data/{version}/sobjects/Contact/{id}", resource: crm.contacts, record: id }
  - { match: "DELETE /services/data/{version}/sobjects/Contact/{id}", resource: crm.contacts.delete, to_payload: [id] }

  - { match: "POST /services/data/{version}/sobjects/Lead", resource: crm.leads.create }
  - { match: "PATCH /services/data/{version}/sobjects/Lead/{id}", resource: crm.leads, record: id }
  - { match: "DELETE /services/data/{version}/sobjects/Lead/{id}", resource: crm.leads.delete, to_payload: [id] }

  - { match: "POST /services/data/{version}/sobjects/Note", resource: crm.notes.create }
  - { match: "PATCH /services/data/{version}/sobjects/Note/{id}", resource: crm.notes, record: id }
  - { match: "DELETE /services/data/{version}/sobjects/Note/{id}", resource: crm.notes.delete, to_payload: [id] }

  - { match: "POST /services/data/{version}/sobjects/Opportunity", resource: crm.deals.create }
  - { match: "PATCH /services/data/{version}/sobjects/Opportunity/{id}", resource: crm.deals, record: id }
  - { match: "DELETE /services/data/{version}/sobjects/Opportunity/{id}", resource: crm.deals.delete, to_payload: [id] }

  - { match: "POST /services/data/{version}/sobjects/Task", resource: crm.tasks.create }
  - { match: "PATCH /services/data/{version}/sobjects/Task/{id}", resource: crm.tasks, record: id }
  - { match: "DELETE /services/data/{version}/sobjects/Task/{id}", resource: crm.tasks.delete, to_payload: [id] }
