# Limits on refunds and payouts, for one call and for a day.
#
# The rules expect the fields `amount` (in dollars, not cents), `currency`, and `customer_id` or
# `payee_id`. Change the resources, the field names and the limits to yours. The budgets hold a
# call in another currency or without an amount.

gates:
  - name: refunds
    resource: payments.refund
    policies:
      - block_when:
          if: has(record.amount) && record.amount != null && decimal(record.amount) <= 0
          message: An amount must be positive.
      - block_if_pii: [card_number]
        message: Refer to a card by its token, never by its number.
      - require_approval_when:
          if: decimal(record.amount) > 200
          message: Refunds over 200 need approval.
      - idempotency_key: { keys: [customer_id, amount], window_seconds: 600 }
      - budgets:
          - { name: customer, sum: record.amount, currency: USD, max: 500, per: [record.customer_id], within: 24h }
          - { name: total, sum: record.amount, currency: USD, max: 5000, within: 24h }
      - reviser_may_approve: false

  - name: payouts
    resource: payments.payout
    policies:
      - block_when:
          if: has(record.amount) && record.amount != null && decimal(record.amount) <= 0
          message: An amount must be positive.
      - block_if_pii: [card_number]
        message: Refer to a card by its token, never by its number.
      - require_approval_when:
          if: decimal(record.amount) > 1000
          message: Payouts over 1,000 need approval.
      - idempotency_key: { keys: [payee_id, amount], window_seconds: 86400 }
      - budgets:
          - { name: total, sum: record.amount, currency: USD, max: 10000, within: 24h }
      - hold_after:
          resource: payments.bank_details
          same: record.payee_id
          within: 7d
          message: This payee's bank details have just changed.
      - reviser_may_approve: false

  - name: large-payouts
    resource: payments.payout
    when: decimal(record.amount) > 10000
    policies:
      - require_approvals: 2

  - name: bank-details
    resource: payments.bank_details
    policies:
      - require_approval: always
        message: Confirm new bank details with the payee.
      - reviser_may_approve: false
