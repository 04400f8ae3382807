## Run these tests with `qgate policy test policies`. They need no running gate.
groups:
  reviewers: [alice, bob]

tests:
  - name: a small write is allowed
    steps:
      - submit:
          resource: crm.contacts
          payload: {records: [{id: 1, set: {phone: "555-0100"}}]}
        expect: allow

  - name: a large write waits for a reviewer
    steps:
      - submit:
          resource: crm.contacts
          payload:
            records: [{id: 1}, {id: 2}, {id: 3}, {id: 4}, {id: 5}, {id: 6}, {id: 7}, {id: 8}, {id: 9},
              {id: 10}, {id: 11}]
        expect: {decision: hold, rule: require_approval_over}
      - {approve: alice, expect: allow}

  - name: a write to any other resource is held
    steps:
      - submit: {resource: billing.refund, payload: {amount: 5}}
        expect: hold
