# HubSpot's CRM objects, under /crm/v3 and under dated versions such as 2026-09, with the resources
# of the pack `crm`. Any other write is held. A client can also name an object by its type id, such
# as 0-1 for contacts, so a rule for one object has to cover both resources.
origin: https://api.hubapi.com
credentials: { Authorization: "Bearer ${secret:hubspot}" }
formats: [json]
routes:
  - { match: "* /oauth/**", refuse: It hands out credentials. }
  - match:
      - GET /**
      - POST /crm/v3/objects/{object}/search
      - POST /crm/objects/20*/{object}/search
      - POST /crm/v3/objects/{object}/batch/read
      - POST /crm/objects/20*/{object}/batch/read
      - POST /crm/v*/associations/{from}/{to}/batch/read
    read: true
  - match: ["POST /crm/v3/objects/{object}", "POST /crm/objects/20*/{object}"]
    resource: crm.{object}.create
  - match: ["PATCH /crm/v3/objects/{object}/{id}", "PATCH /crm/objects/20*/{object}/{id}"]
    resource: crm.{object}.update
    query: [idProperty]
    to_payload: [id, idProperty]
  - match: ["DELETE /crm/v3/objects/{object}/{id}", "DELETE /crm/objects/20*/{object}/{id}"]
    resource: crm.{object}.archive
    to_payload: [id]
  - match: ["POST /crm/v3/objects/{object}/merge", "POST /crm/objects/20*/{object}/merge"]
    resource: crm.{object}.merge
  - match: ["POST /crm/v3/objects/{object}/gdpr-delete", "POST /crm/objects/20*/{object}/gdpr-delete"]
    resource: crm.{object}.delete
  - match: ["POST /crm/v3/objects/{object}/batch/create", "POST /crm/objects/20*/{object}/batch/create"]
    resource: crm.{object}.batch.create
  - match: ["POST /crm/v3/objects/{object}/batch/update", "POST /crm/objects/20*/{object}/batch/update"]
    resource: crm.{object}.batch.update
  - match: ["POST /crm/v3/objects/{object}/batch/upsert", "POST /crm/objects/20*/{object}/batch/upsert"]
    resource: crm.{object}.batch.upsert
  - match: ["POST /crm/v3/objects/{object}/batch/archive", "POST /crm/objects/20*/{object}/batch/archive"]
    resource: crm.{object}.batch.archive
