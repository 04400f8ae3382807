# Run these with `qgate policy test`. Add a step whenever you change a rule.

tests:
  - name: an ordinary mail is sent once
    steps:
      - submit: &mail
          resource: email.send
          payload: { to: ann@customer.example, subject: Your order, body: "Hello Ann, it has shipped." }
        expect: allow
      - submit: *mail
        expect: duplicate

  - name: unfilled templates and secrets are stopped
    steps:
      - submit: { resource: email.send, payload: { to: ann@example.com, subject: Hi, body: "Dear {{name}}," } }
        expect: { decision: hold, rule: require_approval_if_template_error }
      - submit: { resource: email.send, payload: { to: ann@example.com, subject: Card, body: 4242 4242 4242 4242 } }
        expect: block

  - name: attachments stay in the company
    steps:
      - submit:
          resource: email.send
          payload: { to: ann@example.com, subject: Notes, attachments: [{ name: notes, content: Agenda }] }
        expect: allow
      - submit:
          resource: email.send
          payload: { to: eve@elsewhere.example, subject: Notes, attachments: [{ name: notes, content: Agenda }] }
        expect: { decision: hold, message: outside the company }

  - name: mass mail is held
    steps:
      - submit:
          resource: email.send
          payload:
            subject: News
            to: [
              u0@x.example, u1@x.example, u2@x.example, u3@x.example, u4@x.example, u5@x.example, u6@x.example,
              u7@x.example, u8@x.example, u9@x.example, u10@x.example, u11@x.example, u12@x.example, u13@x.example,
              u14@x.example, u15@x.example, u16@x.example, u17@x.example, u18@x.example, u19@x.example, u20@x.example,
              u21@x.example, u22@x.example, u23@x.example, u24@x.example, u25@x.example, u26@x.example, u27@x.example,
              u28@x.example, u29@x.example, u30@x.example, u31@x.example, u32@x.example, u33@x.example, u34@x.example,
              u35@x.example, u36@x.example, u37@x.example, u38@x.example, u39@x.example, u40@x.example, u41@x.example,
              u42@x.example, u43@x.example, u44@x.example, u45@x.example, u46@x.example, u47@x.example, u48@x.example,
              u49@x.example, u50@x.example, u51@x.example, u52@x.example, u53@x.example, u54@x.example, u55@x.example,
              u56@x.example, u57@x.example, u58@x.example, u59@x.example, u60@x.example, u61@x.example, u62@x.example,
              u63@x.example, u64@x.example, u65@x.example, u66@x.example, u67@x.example, u68@x.example, u69@x.example,
              u70@x.example, u71@x.example, u72@x.example, u73@x.example, u74@x.example, u75@x.example, u76@x.example,
              u77@x.example, u78@x.example, u79@x.example, u80@x.example, u81@x.example, u82@x.example, u83@x.example,
              u84@x.example, u85@x.example, u86@x.example, u87@x.example, u88@x.example, u89@x.example, u90@x.example,
              u91@x.example, u92@x.example, u93@x.example, u94@x.example, u95@x.example, u96@x.example, u97@x.example,
              u98@x.example, u99@x.example, u100@x.example]
        expect: { decision: hold, message: more than 20 recipients }
      - expect: { decision: hold, rule: budgets }

  - name: a mail with an Office document can be approved
    steps:
      - submit:
          resource: email.send
          payload:
            to: ann@example.com
            subject: Offer
            attachments: [{ name: offer.docx, content: UEsDBBQABgAIAAAAIQDfpNJsWgEAACAFAAATAAgCW0NvbnRlbnRfVHlwZXNdLnhtbCCiBAIooAAC }]
        expect: hold
      - { approve: alice, expect: allow }

  - name: an unknown shape is held
    steps:
      - submit: { resource: email.send, payload: { to: &bob bob@partner.example, subject: A, attachments: null, files: null } }
        expect: allow
      - submit: { resource: email.send, payload: { to: *bob, subject: Blank, attachments: "" } }
        expect: allow
      - submit: { resource: email.send, payload: { to: *bob, subject: B, files: [plan] } }
        expect: { decision: hold, message: email_known_fields }
      - submit: { resource: email.send, payload: { to: *bob, subject: C, content: { attachments: [plan] } } }
        expect: { decision: hold, message: is an object }
      - submit: { resource: email.send, payload: { to: *bob, subject: D, message: { attachments: [plan] } } }
        expect: { decision: hold, rule: meaning }
      - { approve: alice, expect: allow }

  - name: SendGrid
    steps:
      - submit: &sendgrid
          resource: email.send
          payload: { personalizations: &to_bob [{ to: [{ email: *bob }] }], subject: Hi }
        expect: allow
      - { submit: *sendgrid, expect: duplicate }
      - submit:
          resource: sendgrid.mail.send
          payload:
            personalizations: [{ to: [{ email: ann@example.com }], bcc: [{ email: *bob }] }]
            subject: Plan
            attachments: [{ filename: plan, content: QWdlbmRh }]
        expect: &outside { decision: hold, message: outside the company }
      - submit: &template { resource: sendgrid.mail.send, payload: { personalizations: *to_bob, template_id: d-1 } }
        repeat: 3
        expect: allow
      - { submit: *template, expect: { decision: hold, rule: budgets } }

  - name: Mailgun
    steps:
      - submit: { resource: mailgun.messages.create, payload: { to: "Bob <bob@partner.example>", subject: A, "o:tag": x } }
        expect: allow
      - submit: { resource: mailgun.messages.create, payload: { to: ann@example.com, "h:Cc": *bob, subject: B, inline: plan } }
        expect: *outside
      - submit: { resource: email.send, payload: { to: [*bob], subject: C, attachment: [plan] } }
        expect: *outside

  - name: Gmail
    steps:
      - submit: &gmail
          resource: gmail.messages.send
          payload: { raw: VG86IGJvYkBwYXJ0bmVyLmV4YW1wbGUNClN1YmplY3Q6IEhpDQoNClNlZSB5b3Ugc29vbi4NCg== }
        expect: allow
      - { submit: *gmail, expect: duplicate }
      - submit:
          resource: email.send
          payload:
            raw: |
              To: bob@partner.example
              Subject: Plan
              Content-Type: multipart/mixed; boundary=part

              --part
              Content-Disposition: attachment; filename=plan

              Agenda
              --part--
        expect: *outside
      - submit: { resource: mcp.gmail.send_email, payload: { to: [*bob], subject: Plan, attachments: [/data/plan] } }
        expect: *outside

  - name: a field of one vendor is read for all of them
    steps:
      - submit: { resource: mailgun.messages.create, payload: { to: *bob, subject: A, attachments: [plan] } }
        expect: *outside
      - submit: { resource: mcp.gmail.send_email, payload: { to: *bob, subject: B, attachment: plan } }
        expect: *outside
      - submit: { resource: mailgun.messages.create, payload: { to: *bob, subject: C, attachment: "" } }
        expect: allow
      - submit: { resource: email.send, payload: { to: *bob, subject: D, body: [{ raw: &whole "To: ann@example.com\nSubject: E\n\nHello" }] } }
        expect: { decision: hold, message: is an object }
      - submit: { resource: email.send, payload: { raw: *whole, message: *whole } }
        expect: { decision: hold, message: more than one }
      - submit: &from_client { resource: gmail.messages.send, payload: { userId: me, requestBody: { raw: *whole } } }
        expect: allow
      - submit: *from_client
        expect: duplicate
