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
      - submit: { resource: crm.merge_contacts, payload: { id: c1, into: c2 } }
        expect: hold

  - name: an import from a file can be approved
    steps:
      - submit:
          resource: crm.contacts
          payload: { file: leads.csv }
        expect: hold
      - { approve: alice, expect: allow }
