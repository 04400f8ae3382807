# Run these with `qgate policy test`. Add a step whenever you change a rule.

tests:
  - name: a small refund is allowed once
    steps:
      - submit: &refund { resource: payments.refund, payload: { customer_id: ada, amount: 200, currency: USD } }
        expect: allow
      - submit: *refund
        expect: duplicate

  - name: a customer gets at most 500 a day
    steps:
      - { submit: *refund, expect: allow }
      - { at: +1h, submit: *refund, expect: allow }
      - { at: +1h, submit: *refund, expect: { decision: hold, rule: budgets } }

  - name: unusual refunds are stopped
    steps:
      - submit: { resource: payments.refund, payload: { customer_id: ada, amount: "200.01" } }
        expect: { decision: hold, message: over 200 }
      - submit: { resource: payments.refund, payload: { customer_id: ada, amount: 5, currency: EUR } }
        expect: hold
      - submit: { resource: payments.refund, payload: { customer_id: ada, amount: -5 } }
        expect: block
      - submit: { resource: payments.refund, payload: { customer_id: ada, amount: 6, to: 4242 4242 4242 4242 } }
        expect: block

  - name: payouts need more people as they grow
    steps:
      - submit: &payout { resource: payments.payout, payload: { payee_id: acme, amount: 1000 } }
        expect: allow
      - submit: *payout
        expect: duplicate
      - submit: { resource: payments.payout, payload: { payee_id: acme, amount: 1001 } }
        expect: { decision: hold, approvals: 1 }
      - submit: { resource: payments.payout, payload: { payee_id: acme, amount: 10001 } }
        expect: { decision: hold, rule: budgets, approvals: 2 }
      - submit: { resource: payments.payout, payload: { payee_id: acme, amount: 0 } }
        expect: block
      - submit: { resource: payments.payout, payload: { payee_id: acme, amount: 6, to: 4242 4242 4242 4242 } }
        expect: block

  - name: a payout after new bank details is held for a week
    steps:
      - submit: { resource: payments.bank_details, payload: { payee_id: acme, account: new } }
        expect: hold
      - { approve: alice, expect: allow }
      - { at: +2d, submit: *payout, expect: { decision: hold, rule: hold_after } }
      - { at: +6d, submit: *payout, expect: allow }

  - name: a refund without an amount can be approved
    steps:
      - submit:
          resource: payments.refund
          payload: { customer_id: ada, currency: USD }
        expect: hold
      - { approve: alice, expect: allow }
