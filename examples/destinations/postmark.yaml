# Mails by Postmark, up to 500 in one request. README.md says what to set up.
kind: http
request:
  method: POST
  url: https://api.postmarkapp.com/email/batch
  headers: { X-Postmark-Server-Token: "${secret:postmark}" }
  body: |
    [{% for message in payload.messages %}
      {"From": "sales@acme.example", "To": "{{ message.to }}", "Subject": "{{ message.subject }}",
       "TextBody": "{{ message.body }}", "MessageStream": "outbound"}{{ "," if not loop.last }}
    {% endfor %}]
  timeout: 60s
# Postmark answers 200 with a code for each mail, in the order of the request. With `*` the gate
# judges each mail separately: 0 means accepted, and any other code means refused.
success: { status: [200], when: { "*.ErrorCode": 0 } }
failed_without_effect: [401, 413, 422]
retry: [429]
