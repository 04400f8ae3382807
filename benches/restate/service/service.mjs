// The duties of the steady state as a service of Restate. benches/executed/restate.rs starts it.
//
// A write is two invocations: one of its lead, and one of its customer. An ended window is
// overwritten and never deleted, which spares Restate a timer and a third invocation.

import http from "node:http";
import http2 from "node:http2";

import * as restate from "@restatedev/restate-sdk";

/** @typedef {{ customer: string, cost: number }} Payload */

/** @type {{ target: string } & Record<"port" | "concurrency" | "windowMs" | "budget", number>} */
const { port, target, concurrency, windowMs, budget } = JSON.parse(process.argv[2]);
const agent = new http.Agent({ keepAlive: true, maxSockets: concurrency });

// The SDK calls this function of Node.js 22, which Node.js 20 lacks.
Promise.withResolvers ??= () => {
  /** @type {any} */
  const parts = {};
  parts.promise = new Promise((resolve, reject) => {
    parts.resolve = resolve;
    parts.reject = reject;
  });
  return parts;
};

const customer = restate.object({
  name: "customer",
  options: { ingressPrivate: true },
  handlers: {
    /**
     * Books a cost, and returns when the booking ends, or null if it would exceed the budget.
     * @param {restate.ObjectContext<{ bookings: [ends: number, cost: number][] }>} ctx
     * @param {number} cost
     */
    async charge(ctx, cost) {
      const now = await ctx.date.now();
      const bookings = ((await ctx.get("bookings")) ?? []).filter(([ends]) => ends > now);
      if (bookings.reduce((sum, [, amount]) => sum + amount, cost) > budget) return null;
      const ends = now + windowMs;
      ctx.set("bookings", [...bookings, [ends, cost]]);
      return ends;
    },
  },
});

const lead = restate.object({
  name: "lead",
  handlers: {
    /**
     * @param {restate.ObjectContext<{ ends: number }>} ctx
     * @param {Payload} payload
     */
    async submit(ctx, payload) {
      const open = await ctx.get("ends");
      if (open && open > (await ctx.date.now())) {
        throw new restate.TerminalError("a duplicate", { errorCode: 409 });
      }
      const ends = await ctx.objectClient(customer, payload.customer).charge(payload.cost);
      if (!ends) throw new restate.TerminalError("over the budget", { errorCode: 403 });
      ctx.set("ends", ends);
      return ctx.run("post", () => post(ctx.request().id, payload));
    },
  },
});

/**
 * Calls the target, and returns its status. `fetch` would take more processor time.
 * @param {string} key
 * @param {Payload} payload
 * @returns {Promise<number>}
 */
function post(key, payload) {
  const headers = { "content-type": "application/json", "idempotency-key": key };
  return new Promise((resolve, reject) => {
    const request = http.request(target, { method: "POST", agent, headers }, (answer) => {
      if (answer.statusCode !== 200) reject(new Error(`the target answered ${answer.statusCode}`));
      answer.on("error", reject).on("end", () => resolve(200));
      answer.resume();
    });
    request.on("error", reject).end(JSON.stringify(payload));
  });
}

const handler = restate.createEndpointHandler({ services: [customer, lead] });
http2.createServer(handler).listen(port, "127.0.0.1");
