lists:
  own_domains: [shop.example]

lookups:
  order:
    destination: shop-db
    query: select customer_id, total, placed_at from orders where id = $1
    params: [payload.order_id]
    pin: [customer_id]  # who gets the refund
    schema:
      properties: { customer_id: { type: integer }, total: { type: [number, string] }, placed_at: { type: string } }
  customer:
    destination: shop-db
    query: select email from customers where id = $1
    params: [lookup.order.customer_id]
    schema:
      properties: { email: { type: string } }

gates:
  - name: order-id
    resource: [shop.refund, shop.mail]
    policies:
      - block_when:
          if: lookup.order == null
          message: There is no order with this order_id. Ask the customer for it again.

  - name: refunds
    resource: shop.refund
    when: lookup.order != null
    policies:
      - block_when:
          if: amount <= 0
          message: Give the refund as a positive amount.

      - require_approval_when:
          if: amount > 200
          message: A refund over 200 needs approval. Tell the customer that it is being reviewed.

      - budgets:
          - name: customer-day
            sum: amount
            max: 1000
            per: [lookup.order.customer_id]
            within: 24h
            message: More than 1,000 a day for one customer needs approval.

          - name: order-total
            sum: amount
            max: lookup.order.total
            per: [subjects.order]
            within: 366d
            over: block
            message: The refunds of an order cannot exceed its total. Offer a smaller amount.

      # This ends refunds before `order-total` can forget the first one.
      - block_when:
          if: write_time - timestamp(lookup.order.placed_at) > duration("365d")
          message: An order can be refunded for one year. Transfer the customer to a human agent.
      - reviser_may_approve: false

  - name: mail
    resource: shop.mail
    when: lookup.order != null
    policies:
      - block_when:
          if: >
            recipients.exists(recipient,
              recipient.address.lowerAscii() != lookup.customer.email.lowerAscii()
              && !(recipient.domain in lists.own_domains))
          message: Write only to the address in the customer's account, or to shop.example.
