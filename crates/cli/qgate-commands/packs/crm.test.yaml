# Run these with `qgate policy test`. Add a step whenever you change a rule.

tests:
  - name: updates are allowed up to 100 records an hour
    steps:
      - submit: &update { resource: crm.contacts, payload: { id: c1, set: { title: CTO } } }
        repeat: 100
        expect: allow
      - { submit: *update, expect: hold }
      - { at: +2h, submit: *update, expect: allow }

  - name: lost and implausible values are held
    steps:
      - submit: { resource: crm.contacts, payload: { id: c1, set: { phone: "" } } }
        expect: { decision: hold, rule: require_approval_if_clears }
      - submit: { resource: crm.deals, payload: { id: d1, before: { amount: 100 }, set: { amount: 110 } } }
        expect: allow
      - submit: { resource: crm.deals, payload: { id: d1, before: { amount: 100 }, set: { amount: 1100 } } }
        expect: { decision: hold, rule: require_approval_if_changes_over }
      - submit: { resource: crm.contacts, payload: { id: c1, set: { title: "{{title}}" } } }
        expect: { decision: hold, rule: require_approval_if_template_error }

  - name: card numbers are blocked
    steps:
      - submit: { resource: crm.notes, payload: { id: n1, body: Pays with 4242 4242 4242 4242 } }
        expect: block

  - name: deletions and merges need approval
    steps:
      - submit: { resource: crm.contacts.delete, payload: { id: c1 } }
        expect: hold
      - submit: { resource: crm.contacts, payload: { records: [{ op: delete, id: c1 }] } }
        expect: { decision: hold, message: Deleting or merging records needs approval. }
      - submit: { resource: crm.merge_contacts, payload: { id: c1, into: c2 } }
        expect: hold

  - name: an import from a file can be approved
    steps:
      - submit:
          resource: crm.contacts
          payload: { file: leads.csv }
        expect: hold
      - { approve: alice, expect: allow }

  - name: any emptied field is held, unless the record is new or the field is exempt
    steps:
      - submit: { resource: crm.contacts, payload: { records: [{ id: c1, set: { lead_score: null } }] } }
        expect: &cleared { decision: hold, rule: require_approval_if_clears }
      - submit: { resource: crm.contacts, payload: { id: c1, set: { tags: [] } } }
        expect: *cleared
      - submit: { resource: crm.contacts.create, payload: { LastName: Lee, Phone: null } }
        expect: allow
      - submit: { resource: crm.contacts.update, payload: { id: c1, idProperty: null, properties: { city: Oslo } } }
        expect: allow

  - name: unknown resources and shapes are held
    steps:
      - submit: { resource: crm.tickets, payload: { id: t1, set: { status: closed } } }
        expect: allow
      - submit: { resource: crm.notes, payload: { id: n1, body: Called back. } }
        expect: allow
      - submit: { resource: crm.contacts, recordCount: 5 }
        expect: allow
      - submit: { resource: crm.contacts.purge, payload: { id: c1, reason: old } }
        expect: { decision: hold, message: does not declare }
      - submit: { resource: crm.contacts, payload: { id: c1, action: remove } }
        expect: &unknown { decision: hold, gate: crm-shapes }
      - submit: { resource: crm.contacts, payload: { inputs: [{ id: c1 }] } }
        expect: *unknown
      - submit: { resource: crm.contacts.update, payload: { compositeRequest: [{ method: DELETE, url: /Contact/1 }] } }
        expect: *unknown
      - { approve: alice, expect: allow }

  - name: Salesforce
    steps:
      - submit:
          resource: &dml mcp.salesforce.salesforce_dml_records
          payload: { operation: insert, objectName: Opportunity, records: [{ Name: Desks, Amount: 900 }] }
        expect: allow
      - submit: { resource: *dml, payload: { operation: update, objectName: Lead, records: [{ Id: L1, OwnerId: null }] } }
        expect: *cleared
      - submit: { resource: *dml, payload: { operation: delete, objectName: Lead, records: [{ Id: L1 }] } }
        expect: &deleted { decision: hold, message: Deleting }
      - submit:
          resource: crm.contacts.update
          payload: { allOrNone: false, records: [{ attributes: { type: Contact }, id: C1, Title: CTO }] }
        expect: allow

  - name: HubSpot
    steps:
      - submit: { resource: crm.deals.create, payload: { properties: { dealname: Desks, amount: "900" } } }
        expect: allow
      - submit:
          resource: &batch mcp.hubspot.hubspot-batch-update-objects
          payload: { objectType: contacts, inputs: [{ id: "1", properties: { jobtitle: CTO } }] }
        expect: allow
      - submit: { resource: *batch, payload: { objectType: deals, inputs: [{ id: "1", properties: { hubspot_owner_id: "" } }] } }
        expect: *cleared
      - submit: { resource: crm.companies.batch.archive, payload: { inputs: [{ id: "1" }] } }
        expect: *deleted
      - submit: { resource: crm.contacts.search, payload: { filterGroups: [{ filters: [] }] } }
        expect: allow

  - name: a call that only identifies a record is no update
    steps:
      - submit: { resource: crm.contacts, payload: { objectId: ann@example.com, idProperty: email } }
        expect: &unknown_shape { decision: hold, message: does not know the shape }
      - submit: { resource: crm.contacts, payload: { contact_id: 7 } }
        expect: *unknown_shape
      - submit: { resource: crm.contacts.update, payload: { Id: "1", IsDeleted: true } }
        expect: *unknown_shape
      - submit: { resource: crm.contacts.update, payload: { Id: "1", IsDeleted: false, Phone: "1" } }
        expect: allow
      - submit: { resource: crm.contacts.update, payload: { Id: "1", OwnerId: "2" } }
        expect: allow
