# Phone calls by Twilio. README.md says what to set up.
kind: http
request:
  method: POST
  url: https://api.twilio.com/2010-04-01/Accounts/AC00000000000000000000000000000000/Calls.json
  headers:
    Authorization: Basic ${secret:twilio}
    Content-Type: application/x-www-form-urlencoded
  body:
    To: "{{ payload.phone }}"
    From: "+15005550006"
    Url: https://acme.example/calls/greeting.xml
success: [201]
# Twilio has no idempotency keys: a call whose response was lost is resolved by people.
failed_without_effect: [400, 401, 403, 404]
retry: [429]
