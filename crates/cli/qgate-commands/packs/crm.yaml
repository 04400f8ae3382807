# Lets an agent keep records up to date, and holds bulk changes, deletions and lost values.
#
# The rules read the operation that `resources` declares below, for tools of your own, Salesforce
# and HubSpot. A call whose operation is unknown is held, so declare each of your resources there.

lists:
  # The gate crm-shapes holds a list or an object in any other field.
  crm_known_containers: [records, inputs, set, before, properties, fields, attributes, associations, address, tags]
  # These fields describe a record or how to find it, and write nothing.
  crm_addressing_fields: [attributes, before, externalIdField, idProperty, objectName, objectType]

expressions:
  crm_records: >-
    payload == null ? [] : type(payload) == list ? payload : payload.?records.or(payload.?inputs).orValue([payload])

gates:
  - name: crm
    resource: &crm
      - crm.*
      - mcp.salesforce.salesforce_dml_records
      - mcp.hubspot.hubspot-batch-create-objects
      - mcp.hubspot.hubspot-batch-update-objects
    when: operation != "read"
    policies:
      - require_approval_when:
          if: operation == "other"
          message: The policy does not declare what this call does.
      - require_approval_when:
          if: operation in ["delete", "merge"]
          message: Deleting or merging records needs approval.
      # This adds up the calls of all agents, so a bulk change in slices is held too.
      - require_approval_over: { over: 100, within: 1h }
      - require_approval_if_template_error
      - block_if_pii: [card_number, api_key]
        message: Card numbers and keys do not belong in the CRM.
      - reviser_may_approve: false

  - name: crm-updates
    resource: *crm
    when: operation in ["update", "upsert"]
    policies:
      # Add the fields that an agent may empty. These three are options of the vendors' calls.
      - require_approval_if_clears: { except: [externalIdField, idProperty, objectWriteTraceId] }
        message: This empties a field.
      - require_approval_if_changes_over: { percent: 25, fields: [amount] }
        message: This changes the amount of a deal by more than a quarter.

  # Only their names say that these resources write fields, so the payload has to agree. A call
  # with nothing but an id may be a deletion.
  - name: crm-shapes
    resource: [
      crm.accounts, crm.companies, crm.contacts, crm.deals, crm.leads, crm.notes, crm.*.create, crm.*.update, crm.*.upsert]
    policies:
      - require_approval_when:
          if: >-
            expr.crm_records.exists(r, [r.filter(field, !(field in lists.crm_addressing_fields))].exists(fields,
              size(fields) <= 1 && fields.all(field, field.matches("(^v?|_)id$|I[dD]$"))))
            || (expr.crm_records + (type(payload) == map ? [payload] : [])).exists(r, r.exists(field, value,
              type(value) in [list, map] && !(field in lists.crm_known_containers)
              || (type(value) == bool ? value : value != null)
              && field.matches("(?i)^(action|command|ids|method|mode|op|operation)$|(archive|delete|destroy|merge)d?$")))
          message: The policy does not know the shape of this call, which may do more than write fields.

  - name: crm-deletions
    resource: [crm.*delete*, crm.*merge*]
    when: '!(operation in ["delete", "merge"])'
    policies:
      - require_approval: always
        message: Deleting or merging records needs approval.

resources:
  # The REST APIs, with resources such as crm.deals.create and crm.contacts.batch.archive. HubSpot
  # takes `properties`, or a batch in `inputs`. Salesforce takes fields, or a batch in `records`.
  crm.*.create:
    operation: create
    schema: &records
      type: [object, array, string, "null"]
      additionalProperties: true
      properties:
        set: &fields { type: object, properties: { amount: {} }, additionalProperties: true }
        properties: {}
        records: &list
          type: array
          items: { properties: { id: {}, op: {}, set: *fields, properties: {} }, additionalProperties: true }
        inputs: *list
  crm.*.update: { operation: update, schema: *records }
  crm.*.upsert: { operation: upsert, schema: *records }
  crm.*.archive: { operation: delete, schema: *records }
  crm.*.delete: { operation: delete, schema: *records }
  crm.*.merge: { operation: merge, schema: *records }
  crm.*.read: { operation: read, schema: *records }
  crm.*.search: { operation: read, schema: *records }

  # Your own tools, which take one record or a list in `records`. {"op": "delete", "id": 7} is a deletion.
  crm.accounts: &own
    schema: *records
    operation: >-
      type(payload) == map && has(payload.records)
      && payload.records.exists(r, type(r) == map && has(r.op) && r.op == "delete") ? "delete" : "update"
  crm.companies: *own
  crm.contacts: *own
  crm.deals: *own
  crm.leads: *own
  crm.notes: *own
  # Under any other name, only records such as {"id": 7, "set": {"title": "CTO"}} are an update.
  crm.*:
    schema: *records
    operation: >-
      type(payload) == map && (has(payload.records) && size(payload) == 1 ? payload.records : [payload]).all(r,
        has(r.set) && r.all(field, field in ["id", "set", "before"])) ? "update" : "other"

  # The MCP server @tsmztech/mcp-server-salesforce
  mcp.salesforce.salesforce_dml_records: &salesforce
    schema:
      type: object
      required: [operation, objectName, records]
      properties:
        operation: { enum: [insert, update, upsert, delete] }
        objectName: { type: string }
        records: *list
        externalIdField: { type: [string, "null"] }
    operation: 'payload.operation == "insert" ? "create" : payload.operation'
  crm.salesforce_dml_records: *salesforce

  # The MCP server @hubspot/mcp-server
  mcp.hubspot.hubspot-batch-create-objects: &hubspot_create
    operation: create
    schema: &hubspot
      type: object
      required: [objectType, inputs]
      properties:
        objectType: { type: string }
        inputs:
          type: array
          items:
            type: object
            required: [properties]
            properties: { id: { type: string }, properties: *fields, idProperty: {}, objectWriteTraceId: {} }
  mcp.hubspot.hubspot-batch-update-objects: &hubspot_update { operation: update, schema: *hubspot }
  crm.hubspot-batch-create-objects: *hubspot_create
  crm.hubspot-batch-update-objects: *hubspot_update
