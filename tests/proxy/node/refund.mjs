// Makes one refund with Stripe's SDK for Node.js, which ignores HTTPS_PROXY.
import Stripe from "stripe";

const stripe = new Stripe(process.env.QGATE_PROXY_TOKEN, {
  host: "127.0.0.1",
  port: process.env.STRIPE_PORT,
  telemetry: false,
});
const key = process.env.IDEMPOTENCY_KEY;
await stripe.refunds.create({ charge: process.argv[2], amount: 25000 }, key ? { idempotencyKey: key } : undefined);
