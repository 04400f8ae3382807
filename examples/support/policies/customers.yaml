gates:
  - name: customer-rows
    resource: shop.customers
    policies:
      - require_approval_over:
          over: 100
          within: 1h
          message: Changing more than 100 customers in an hour needs approval, also in several calls.
      - reviser_may_approve: false

  - name: friday-night
    resource: shop.customers
    when: count > 10
    policies:
      - hold_during:
          days: [fri]
          from: "18:00"
          to: "06:00"
          timezone: Europe/Berlin
          message: On Friday night, changing more than 10 customers at once needs approval.
      - reviser_may_approve: false
