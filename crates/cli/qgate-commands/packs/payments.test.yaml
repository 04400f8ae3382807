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

  - name: an unknown shape is held, and can be approved
    steps:
      - submit: { resource: payments.refund, payload: { customer_id: ada, amount: 5, order_id: A-1, reason: late } }
        expect: allow
      - submit: { resource: payments.refund, payload: { customer_id: ada, amount: 6, currency_code: KWD } }
        expect: { decision: hold, message: payments_known_fields }
      - submit: { resource: payments.refund, payload: { customer_id: ada, amount: { value: 500, currency: USD } } }
        expect: { decision: hold, message: can read an amount only }
      - { approve: alice, expect: allow }
      - submit: { resource: payments.payout, payload: { destination: acct_1, amount: 500 } }
        expect: { decision: hold, message: can read an amount only, approvals: 2 }

  - name: Stripe counts in cents, also in the text of a form
    steps:
      - submit: &stripe { resource: mcp.stripe.create_refund, payload: { payment_intent: pi_1, amount: 20000 } }
        expect: allow
      - { submit: *stripe, expect: { decision: hold, message: repeats } }
      - submit: { resource: stripe.refunds.create, payload: { charge: ch_2, amount: "20000" } }
        expect: allow
      - submit: { resource: stripe.refunds.create, payload: { charge: ch_3, amount: "20001" } }
        expect: { decision: hold, message: over 200 }
      - submit: { resource: stripe.refunds.create, payload: { charge: ch_3, amount: 19.99 } }
        expect: { decision: block, rule: schema }
      - submit: { resource: stripe.refunds.create, payload: { charge: ch_3 } }
        expect: { decision: hold, message: can read an amount only }
      - { approve: alice, expect: allow }
      - submit: { resource: stripe.payouts.create, payload: { amount: 100000, currency: usd } }
        expect: allow
      - submit: { resource: stripe.transfers.create, payload: { amount: 500, currency: jpy, destination: acct_1 } }
        expect: { decision: hold, rule: budgets }

  - name: Adyen counts in cents, and a transfer to a new account is held
    steps:
      - submit:
          resource: adyen.refunds.create
          payload: { merchantAccount: Shop, amount: { value: 20000, currency: USD } }
        expect: allow
      - submit:
          resource: adyen.refunds.create
          payload: { merchantAccount: Shop, paymentPspReference: P1, amount: { value: 20001, currency: USD } }
        expect: { decision: hold, message: over 200 }
      - submit:
          resource: adyen.transfers.create
          payload: &transfer
            category: bank
            amount: { value: 100000, currency: USD }
            counterparty: { transferInstrumentId: SE1 }
        expect: allow
      - submit:
          resource: adyen.transfers.create
          payload: { <<: *transfer, counterparty: { bankAccount: { accountHolder: { fullName: Eve } } } }
        expect: { decision: hold, message: stored payee }

  - name: unclear amounts are held, and a null is an absent field
    steps:
      - submit: { resource: payments.refund, payload: { customer_id: ada, amount: "1.000" } }
        expect: { decision: hold, message: may separate thousands }
      - submit: { resource: payments.refund, payload: { customer_id: ada, amount: $70 } }
        expect: { decision: hold, message: its value is not a number }
      - submit: { resource: payments.refund, payload: { order_id: A-1, amount: 5 } }
        expect: { decision: hold, message: customer_id }
      - submit: { resource: stripe.payouts.create, payload: { amount: 100, currency: usd, destination: null } }
        expect: allow
