"""Refunds five charges with Stripe's client, which makes new idempotency keys at each start."""

import os

import stripe

stripe.api_key = "unused"
stripe.api_base = "https://stripe.test"
stripe.ca_bundle_path = os.environ["SSL_CERT_FILE"]
stripe.enable_telemetry = False

for charge, amount in {"a": 1000, "b": 2000, "c": 25000, "d": 30000, "e": 3000}.items():
    refund = stripe.Refund.create(charge=f"ch_{charge}", amount=amount)
    print("refunded", charge, "as", refund.id, flush=True)
