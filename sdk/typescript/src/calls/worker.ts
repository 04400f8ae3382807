// The loop of a worker: claim, carry out with heartbeats, report, and again.

import type { Order } from "../client/models.js";
import type { Report } from "../client/options.js";
import { checkMs } from "../client/settings.js";
import { NotDone, Unavailable, type Unencodable } from "../errors.js";
import { encode } from "../json.js";
import { refuseUnknownOptions } from "../options.js";
import { inSpan } from "../tracing.js";
import { describeError, Failures } from "./failures.js";
import { Lease, reportOfError, reportOfValue } from "./lease.js";
import type { Runner } from "./run.js";
import { Rollbacks } from "./undo.js";
import { refuseLazy } from "./write.js";

/** How long a claim waits for an order, and so how soon an idle worker stops. */
const CLAIM_MS = 2_000;

export interface WorkOptions {
  /** Names or patterns of resources, such as `crm.*`. */
  destinations?: string[];
  /** How long after a crash the write is in doubt, from 5 to 900 seconds. The default is 30. */
  leaseMs?: number;
  /** Stops the loop after this many orders. */
  limit?: number;
  /** Stops the loop after the current order. */
  signal?: AbortSignal;
}

/** `lost` aborts when the gate says that the order is over: stop as soon as you can. */
export type Handle = ((order: Order, lost: AbortSignal) => unknown) | Rollbacks;

export async function work(gate: Runner, handle: Handle, options: WorkOptions): Promise<number> {
  const { destinations, leaseMs = 30_000, limit = Infinity, signal } = options;
  refuseUnknownOptions(options, { destinations, leaseMs, limit, signal }, "work");
  const { logger } = gate.transport;
  checkMs("leaseMs", leaseMs, 5_000, 900_000);
  const restores = handle instanceof Rollbacks ? handle.names : undefined;
  let handled = 0;
  while (handled < limit && !signal?.aborted) {
    // The signal does not cut off a claim that is on its way, or that claim would become a doubt.
    const order = await gate
      .claim({ destinations, restores, leaseMs, waitMs: CLAIM_MS })
      .catch((error: unknown) => {
        if (!(error instanceof Unavailable)) throw error;
        logger.warn(`The worker claims again. ${error.summary}`);
      });
    if (!order) continue;
    const lease = new Lease(gate, order, leaseMs);
    // The order may be the replay of one whose lease has ended since.
    const problem = await lease.problem(-Infinity);
    if (problem === undefined) handled++;
    else logger.warn(`The worker claims again: ${problem}`);
    await lease.finish(
      problem === undefined
        ? await carryOut(gate, lease, handle)
        : reportOfError(new NotDone(problem)),
    );
  }
  return handled;
}

async function carryOut(gate: Runner, { order, lost }: Lease, handle: Handle): Promise<Report> {
  const failures = new Failures({}, gate.failureOptions);
  const attributes = () => ({ "gate.resource": order.resource, "gate.intent.id": order.intentId });
  try {
    refuseRounded(order);
    if (handle instanceof Rollbacks) {
      const restore = () => handle.restore(order, lost);
      return await inSpan("gate.run", attributes, restore, order.raw.traceparent);
    }
    const value = await inSpan(
      "gate.run",
      attributes,
      () => handle(order, lost),
      order.raw.traceparent,
    );
    refuseLazy(value);
    if (failures.coversResult(value, gate.transport.logger)) {
      return reportOfError(new NotDone("it returned a failure"));
    }
    return reportOfValue(() => value, true);
  } catch (error) {
    gate.transport.logger.warn(`${order.intentId} failed: ${describeError(error)}`);
    // The agent that waits for the write has to get the failure, and must not submit again.
    const report = reportOfError(error, failures);
    return { ...report, result: { error: report.result?.error } };
  }
}

/** An agent in another language can submit integers that JSON.parse rounds. */
function refuseRounded({ payload }: Order): void {
  try {
    encode(payload, "payload");
  } catch (cause) {
    throw new NotDone((cause as Unencodable).detail, { cause });
  }
}
