# Lets an agent send ordinary mail, and stops mass mail, repeats, unfilled templates and secrets.
#
# The rules read the meanings that `resources` declares below. email.send takes `to`, `subject` and
# `attachments`, or a request of SendGrid, Mailgun or Gmail. Change the domain to yours. Rename the
# resources that you use, both there and in the gates.

lists:
  email_own_domains: [example.com]
  # A mail is held if another field has a value, since it could carry recipients or files. Declare
  # what such a field of your tool means before you add it here.
  email_known_fields: [
    to, cc, bcc, personalizations, attachments, attachment, inline, raw, requestBody, message,
    from, from_email, from_name, sender, reply_to, replyTo, reply_to_list, in_reply_to, inReplyTo, subject,
    body, content, text, html, html_body, htmlBody, is_html, amp-html, mimeType, headers, priority,
    template, template_id, recipient-variables, id, thread_id, threadId, labelIds, userId, domain, tags, metadata,
    asm, batch_id, categories, custom_args, ip_pool_name, mail_settings, send_at, tracking_settings]

expressions:
  email_raw: payload.?requestBody.?raw.or(payload.?raw).orValue(null)

gates:
  - name: email
    resource: [email.send, sendgrid.mail.send, mailgun.messages.create, gmail.messages.send, mcp.gmail.send_email]
    policies:
      # Mailgun's options, variables and headers have prefixes.
      - require_approval_when:
          if: >-
            payload.exists(field, value, value != null
              && !(field in lists.email_known_fields) && !field.matches("^[ovth]:"))
          message: This mail has a field that is not in the policy's list email_known_fields.
      - require_approval_when:
          if: >-
            payload.exists(field, value, field in ["body", "content", "text", "html", "html_body", "htmlBody", "template"]
              && [value].flatten().exists(part, type(part) == map && part.exists(key, !(key in ["type", "value"]))))
          message: The content of this mail is an object, which could carry recipients or files.
      - require_approval_when:
          if: size(payload.filter(field, field in ["raw", "requestBody", "message"] && payload[field] != null)) > 1
          message: This call has more than one whole mail, and the policy reads only one.
      - require_approval_if_template_error
      - block_if_pii: true
        message: Do not send card numbers, bank accounts or keys by mail.
      - require_approval_when:
          if: size(recipients) > 20
          message: Mail to more than 20 recipients needs approval.
      - require_approval_when:
          if: size(attachments) > 0 && recipients.exists(r, !(r.domain in lists.email_own_domains))
          message: Attachments for people outside the company need approval.
      - budgets:
          - name: recipients
            distinct: recipients.map(r, r.address)
            max: 100
            within: 1h
            message: Mail to more than 100 people in an hour needs approval.
      - reviser_may_approve: false

  # The fields that identify a repeated mail depend on its shape.
  - name: email-repeats
    resource: [email.send, mailgun.messages.create, mcp.gmail.send_email]
    when: has(payload.to) && has(payload.subject)
    policies:
      - idempotency_key: { keys: [to, subject], window_seconds: 600 }
  - name: sendgrid-repeats
    resource: [email.send, sendgrid.mail.send]
    when: has(payload.personalizations) && has(payload.subject)
    policies:
      - idempotency_key: { keys: [personalizations, subject], window_seconds: 600 }
  - name: gmail-repeats
    resource: [email.send, gmail.messages.send]
    when: has(payload.raw)
    policies:
      - idempotency_key: { key: raw, window_seconds: 600 }
  - name: gmail-client-repeats
    resource: [email.send, gmail.messages.send]
    when: has(payload.requestBody)
    policies:
      - idempotency_key: { key: requestBody.raw, window_seconds: 600 }
  - name: email-repeats-without-subject
    resource: [email.send, sendgrid.mail.send, mailgun.messages.create]
    when: "!has(payload.subject)"
    policies:
      - budgets:
          - name: repeats
            max: 3
            per: ['recipients.map(r, r.address).join(", ")']
            within: 10m
            message: More than three such mails to the same people in ten minutes need approval.

resources:
  # Your own tool. The vendors below share its meanings, so no known field is ever left unread.
  email.send: &mail
    schema:
      properties: &fields
        to: &anybody
          type: [array, object, string, "null"]
          items: { type: [object, string], properties: { email: &text { type: [string, "null"] }, address: *text } }
        cc: *anybody
        bcc: *anybody
        headers: {}
        subject: *text
        body: {}
        personalizations:
          type: array
          items:
            type: object
            required: [to]
            properties:
              to: &people
                type: [array, "null"]
                items: { type: object, required: [email], properties: { email: { type: string } } }
              cc: *people
              bcc: *people
        raw: *text
        requestBody:
          type: object
          required: [raw]
          additionalProperties: false
          properties: { raw: { type: string }, id: *text, threadId: *text, labelIds: {} }
        message: {}
        attachments:
          type: [array, object, string, "null"]
          items: { type: [object, string], properties: { filename: *text, name: *text, content: {} } }
        attachment: {}
        inline: {}
    recipients:
      - >-
        [payload.?to.orValue(null), payload.?cc.orValue(null), payload.?bcc.orValue(null)].flatten().map(person,
          type(person) == map ? person.?email.or(person.?address).value() : person)
      - >-
        payload.?headers.orValue(null) == null ? null
        : payload.headers.transformList(name, value, name.matches("(?i)^(resent-)?(to|cc|bcc)$"), value)
      - >-
        payload.?personalizations.orValue([]).map(p,
          [p.to, p.?cc.orValue(null), p.?bcc.orValue(null)].flatten().map(person, person != null, person.email))
      - payload.transformList(field, value, field.matches("(?i)^h:(to|cc|bcc)$"), value)
    attachments:
      - >-
        [payload.?attachments.orValue(null)].flatten().map(file, type(file) != string || file != "",
          type(file) == map ? file.?filename.or(file.?name).orValue(file) : file)
      - '[payload.?attachment.orValue(null), payload.?inline.orValue(null)].filter(file, type(file) != string || file != "")'
    # A `message` without headers is the mail's text.
    mime: >-
      expr.email_raw != null ? expr.email_raw
      : payload.?message.orValue(null) != null && payload.message.matches("(?im)^content-type:") ? payload.message
      : null

  # SendGrid: POST /v3/mail/send
  sendgrid.mail.send:
    <<: *mail
    schema: { type: object, required: [personalizations], properties: *fields }

  # Mailgun: POST /v3/{domain}/messages, and /messages.mime with the whole mail in `message`.
  mailgun.messages.create:
    <<: *mail
    schema: { type: object, required: [to], properties: *fields }
    mime: "expr.email_raw != null ? expr.email_raw : payload.?message.orValue(null)"

  # Gmail: POST /gmail/v1/users/{userId}/messages/send. Its Node.js client takes `requestBody`.
  gmail.messages.send:
    <<: *mail
    schema:
      type: object
      anyOf: [{ required: [raw] }, { required: [requestBody] }, { required: [body], properties: { body: { type: object } } }]
      properties: { <<: *fields, raw: { type: string } }
  # The MCP server @gongrzhe/server-gmail-autoauth-mcp
  mcp.gmail.send_email:
    <<: *mail
    schema: { type: object, required: [to, subject], properties: *fields }
