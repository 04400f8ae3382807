# Lets an agent send ordinary mail, and stops mass mail, repeats, unfilled templates and secrets.
#
# The rules expect the fields `to` and `subject`. Change the resource and the domain to yours.

lists:
  email_own_domains: [example.com]

gates:
  - name: email
    resource: email.send
    policies:
      - require_approval_if_template_error
      - block_if_pii: true
        message: Do not send card numbers, bank accounts or keys by mail.
      - require_approval_when:
          if: size(recipients) > 20
          message: Mail to more than 20 recipients needs approval.
      - require_approval_when:
          if: >-
            has(payload.attachments) && size(payload.attachments) > 0
            && recipients.exists(r, !(r.domain in lists.email_own_domains))
          message: Attachments for people outside the company need approval.
      - idempotency_key: { keys: [to, subject], window_seconds: 600 }
      - budgets:
          - name: recipients
            distinct: recipients.map(r, r.address)
            max: 100
            within: 1h
            message: Mail to more than 100 people in an hour needs approval.
      - reviser_may_approve: false
