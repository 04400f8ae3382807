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

  # Nobody can approve a call that `block_if_pii` cannot read, so people check these instead.
  # In base64, Office documents and other ZIP archives begin with UEsDB.
  - name: email-files
    resource: email.send
    policies:
      - require_approval_when:
          if: >-
            has(payload.attachments) && type(payload.attachments) == list && payload.attachments.exists(a,
              type(a) == map && type(a.?content.orValue(null)) == string && a.content.startsWith("UEsDB"))
          message: The gate cannot read an attachment. Check the whole mail for card numbers and secrets.

  - name: email-secrets
    resource: email.send
    when: >-
      !(type(payload) == map && has(payload.attachments)
        && type(payload.attachments) == list && payload.attachments.exists(a,
          type(a) == map && type(a.?content.orValue(null)) == string && a.content.startsWith("UEsDB")))
    policies:
      - block_if_pii: true
        message: Do not send card numbers, bank accounts or keys by mail.
