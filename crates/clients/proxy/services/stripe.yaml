# Stripe. The pack `payments` declares these resources. Any other write is held.
origin: https://api.stripe.com
credentials: { Authorization: "Bearer ${secret:stripe}" }
forward_headers: [Stripe-Account, Stripe-Context, Stripe-Version]
drop_headers: [X-Stripe-Client-Telemetry, X-Stripe-Client-User-Agent]
formats: [form]
honours_keys_for: 24h
# Not 409 or 424: another request with the same key may be running, or a bank may have acted.
failed_without_effect: [400, 401, 402, 403, 404, 429]
routes:
  - match:
      - "* /oauth/**"
      - "* /v1/apps/secrets/**"
      - POST /v1/account_sessions
      - POST /v1/accounts/{account}/login_links
      - POST /v1/ephemeral_keys
      - POST /v1/terminal/connection_tokens
      - POST /v2/billing/meter_event_session
    refuse: It hands out credentials.
  - { match: ["GET /**", POST /v1/invoices/create_preview], read: true }
  - { match: POST /v1/refunds, resource: stripe.refunds.create }
  - { match: "POST /v1/charges/{charge}/refunds", resource: stripe.refunds.create, to_payload: [charge] }
  - { match: POST /v1/payouts, resource: stripe.payouts.create }
  - { match: POST /v1/transfers, resource: stripe.transfers.create }
