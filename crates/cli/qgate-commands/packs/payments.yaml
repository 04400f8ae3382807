# Limits on refunds and payouts, for one call and for a day. The limits are in dollars, and the
# budgets hold a call in another currency.
#
# The rules read the meanings that `resources` declares below, for tools of your own, Stripe and
# Adyen. Rename the resources that you use, both there and in the gates, and delete the others.

lists:
  # payments.refund and payments.payout are held if another field has a value. Add those of your
  # fields that change neither the amount nor who gets it.
  payments_known_fields: [
    amount, currency, customer_id, payee_id, comment, description, id, idempotency_key, invoice, invoice_id, memo,
    metadata, note, notes, order, order_id, payment_id, reason, reference, ticket, ticket_id, transaction_id]

expressions:
  payments_has_amount: '"amount" in declared && amount != null'
  # Stripe and Adyen name the payment, but not its customer. Refunds with neither share one total.
  payments_refunded: subjects.?customer.or(subjects.?payment).orValue("unknown")

gates:
  - name: refunds
    resource: [payments.refund, stripe.refunds.create, mcp.stripe.create_refund, adyen.refunds.create]
    policies:
      - require_approval_when: &unknown_amount
          if: "!expr.payments_has_amount"
          message: >-
            The policy can read an amount only from a declared shape: send `amount`, and for payments.*
            also `customer_id` or `payee_id`.
      - block_when: &not_positive
          if: expr.payments_has_amount && amount <= 0
          message: An amount must be positive.
      - block_if_pii: [card_number]
        message: Refer to a card by its token, never by its number.
      - require_approval_when:
          if: expr.payments_has_amount && amount > 200
          message: Refunds over 200 need approval.
      - budgets:
          - { name: customer, sum: amount, currency: USD, max: 500, per: [expr.payments_refunded], within: 24h }
          - { name: total, sum: amount, currency: USD, max: 5000, within: 24h }
          - { name: repeats, max: 1, per: [expr.payments_refunded, amount], within: 10m }
      - reviser_may_approve: false

  - name: payouts
    resource: &payouts [payments.payout, stripe.payouts.create, stripe.transfers.create, adyen.transfers.create]
    policies:
      - require_approval_when: *unknown_amount
      - block_when: *not_positive
      - block_if_pii: [card_number]
        message: Refer to a card by its token, never by its number.
      - require_approval_when:
          if: "!has(subjects.payee)"
          message: A payout needs approval unless it names a stored payee by its id.
      - require_approval_when:
          if: expr.payments_has_amount && amount > 1000
          message: Payouts over 1,000 need approval.
      - budgets:
          - { name: total, sum: amount, currency: USD, max: 10000, within: 24h }
          - { name: repeats, max: 1, per: [subjects.payee, amount], within: 24h }
      - hold_after:
          resource: payments.bank_details
          same: subjects.payee
          within: 7d
          message: This payee's bank details have just changed.
      - reviser_may_approve: false

  - name: large-payouts
    resource: *payouts
    when: "!expr.payments_has_amount || amount > 10000"
    policies:
      - require_approvals: 2

  - name: bank-details
    resource: payments.bank_details
    policies:
      - require_approval: always
        message: Confirm new bank details with the payee.
      - reviser_may_approve: false

  # Only these two gates read fields. They refuse a repeated call, which the budgets would hold.
  - name: refund-fields
    resource: payments.refund
    policies:
      - require_approval_when: &unknown_field
          if: payload.exists(field, value, value != null && !(field in lists.payments_known_fields))
          message: This call has a field that is not in the policy's list payments_known_fields.
      - idempotency_key: { keys: [customer_id, amount], window_seconds: 600 }
  - name: payout-fields
    resource: payments.payout
    policies:
      - require_approval_when: *unknown_field
      - idempotency_key: { keys: [payee_id, amount], window_seconds: 86400 }

resources:
  # Your own tools, with `amount` in dollars. A payload without the id has another shape, which may
  # count in cents, so its amount stays unknown.
  payments.refund:
    schema:
      properties: { customer_id: &id { type: [string, integer, "null"] }, amount: {}, currency: &text { type: [string, "null"] } }
    amount:
      value: "has(payload.customer_id) && has(payload.amount) && type(payload.amount) in [number, string] ? payload.amount : null"
      currency: &dollars_by_default 'payload.?currency.orValue(null) == null ? "USD" : payload.currency'
      unit: major
    subjects: { customer: "payload.?customer_id.orValue(null)" }
  payments.payout:
    schema:
      properties: { payee_id: *id, amount: {}, currency: *text }
    amount:
      value: "has(payload.payee_id) && has(payload.amount) && type(payload.amount) in [number, string] ? payload.amount : null"
      currency: *dollars_by_default
      unit: major
    subjects: { payee: "payload.?payee_id.orValue(null)" }
  payments.bank_details:
    schema:
      properties: { payee_id: *id }
    subjects: { payee: "payload.?payee_id.orValue(null)" }

  # Stripe: POST /v1/refunds. Without an amount, Stripe refunds the whole payment.
  stripe.refunds.create: &stripe_refund
    schema:
      type: object
      properties:
        amount: &minor_units { type: [integer, string, "null"], pattern: "^-?[0-9]+$" }  # A form sends text.
        currency: *text
        payment_intent: *text
        charge: *text
        reason: *text
    amount:
      value: payload.?amount.orValue(null)
      # A refund has the currency of its payment, which the call does not name. If you do not charge
      # in dollars, write your currency here. If you charge in several, write payload.currency.
      currency: *dollars_by_default
      unit: minor
      decimals: &stripe_decimals { ISK: 2, MGA: 0, UGX: 2 }
    subjects:
      payment: "payload.?charge.orValue(null) != null ? payload.charge : payload.?payment_intent.orValue(null)"
  mcp.stripe.create_refund: *stripe_refund
  # POST /v1/payouts
  stripe.payouts.create:
    schema:
      type: object
      required: [amount, currency]
      properties: { amount: *minor_units, currency: { type: string }, destination: *text, payout_method: *text }
    amount: &stripe_amount
      value: payload.?amount.orValue(null)
      currency: payload.currency
      unit: minor
      decimals: *stripe_decimals
    subjects:
      payee: >-
        [payload.?destination.orValue(null), payload.?payout_method.orValue(null), "default account"].filter(id, id != null)[0]
  # POST /v1/transfers
  stripe.transfers.create:
    schema:
      type: object
      required: [currency, destination]
      properties: { amount: *minor_units, currency: { type: string }, destination: { type: string } }
    amount: *stripe_amount
    subjects: { payee: payload.destination }

  # Adyen: POST /payments/{paymentPspReference}/refunds. Add the path's parameter to the payload.
  adyen.refunds.create:
    schema:
      type: object
      required: [amount, merchantAccount]
      properties:
        amount: &adyen_money
          type: object
          required: [value, currency]
          properties: { value: *minor_units, currency: { type: string } }
        merchantAccount: { type: string }
        paymentPspReference: *text
        reference: *text
    amount: &adyen_amount
      value: payload.amount.value
      currency: payload.amount.currency
      unit: minor
      decimals: { CLP: 2, CVE: 0, IDR: 0, ISK: 2 }
    subjects: { payment: "payload.?paymentPspReference.orValue(null)" }
  # POST /transfers
  adyen.transfers.create:
    schema:
      type: object
      required: [amount, category, counterparty]
      properties:
        amount: *adyen_money
        category: { type: string }
        counterparty:
          type: object
          properties: { transferInstrumentId: *text, balanceAccountId: *text, bankAccount: {}, card: {} }
    amount: *adyen_amount
    subjects:
      payee: >-
        size(payload.counterparty) != 1 ? null
        : payload.counterparty.?transferInstrumentId.or(payload.counterparty.?balanceAccountId).orValue(null)
