// An order that this process has claimed: heartbeats while the write runs, then exactly one report.

import type { Client } from "../client/client.js";
import type { Order } from "../client/models.js";
import type { Report } from "../client/options.js";
import { classOf, type GateError, NotDone, oneLine, Refused, Unavailable } from "../errors.js";
import { encodeExactly } from "../json.js";
import { endsWithin, sleep } from "../waiting.js";
import type { Failures } from "./failures.js";

/** A result is replicated, and kept in the audit log. */
const RESULT_BYTES_MAX = 1024 * 1024;
/** No heartbeat extends an order beyond this. */
const ORDER_MS = 15 * 60 * 1000;

/** Marks the result of a write whose arguments changed during its call. */
export const ARGUMENTS_CHANGED = "arguments_changed";

/** Never throws: a result that cannot be kept must not lose the report. */
export function reportOfValue(read: () => unknown, keep: boolean): Report {
  const omitted = (why: string): Report => ({ status: "succeeded", result: { omitted: why } });
  try {
    const value = read() ?? null;
    if (!keep && value !== null) return omitted("keepResult is off");
    const result = { value: encodeExactly(value, "the result") };
    const isTooLarge = Buffer.byteLength(JSON.stringify(result)) > RESULT_BYTES_MAX;
    return isTooLarge
      ? omitted("the result is larger than 1 MiB")
      : { status: "succeeded", result };
  } catch {
    return omitted("the result has no JSON form");
  }
}

export function reportOfError(error: unknown, failures?: Failures): Report {
  // With an intent it is about another write, nested in this one, and proves nothing here.
  if (error instanceof NotDone && error.intentId === undefined) {
    return { status: "failed", effect: "none", result: { error: oneLine(error.detail) } };
  }
  // Messages quote URLs and connection strings, and would reach the audit log.
  if (failures?.coversError(error)) return declaredFailure(classOf(error));
  return { status: "in_doubt", result: { error: classOf(error) } };
}

/** The report after which a repeat of the call runs the write again. */
export function declaredFailure(error: string): Report {
  return { status: "failed", effect: "none", result: { error, retryable: true } };
}

export class Lease {
  readonly order: Order;
  /** Members that are added to the result of its report. */
  remarks: Record<string, string | true> = {};
  readonly #client: Client;
  readonly #leaseMs: number;
  readonly #lost = new AbortController();
  readonly #reported = new AbortController();
  #reporting: Promise<void> | undefined;

  constructor(client: Client, order: Order, leaseMs: number) {
    this.order = order;
    this.#client = client;
    this.#leaseMs = leaseMs;
    void this.#beat();
  }

  /** Aborts when the gate says that the order is over. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** Why the write must not start, if anything. After retries, the lease may have ended already. */
  async problem(askedAt: number): Promise<string | undefined> {
    const isLate = performance.now() - askedAt > this.#leaseMs / 3;
    if (!isLate && this.order.raw.status === "scheduled") return undefined;
    try {
      await this.#client.heartbeat(this.order);
      return undefined;
    } catch (error) {
      return `the order could not be confirmed before the write: ${(error as GateError).detail}`;
    }
  }

  /** Reports, once. If the gate is slow, the report continues after this has returned. */
  async finish(report: Report): Promise<void> {
    const { timeoutMsMax, logger } = this.#client.transport;
    this.#reporting ??= this.#report(report).finally(() => this.#reported.abort());
    if (await endsWithin(this.#reporting, timeoutMsMax)) return;
    logger.warn(
      `${this.order.intentId} ${report.status}, but the gate has not confirmed the report. It is ` +
        "retried while this process runs; without it the intent is in doubt.",
    );
  }

  async #beat(): Promise<void> {
    const { signal } = this.#reported;
    const deadline = performance.now() + ORDER_MS;
    let pauseMs = this.#leaseMs / 3;
    while (performance.now() < deadline) {
      try {
        await sleep(pauseMs, signal, true);
        await this.#client.sendOnOrder(this.order, "heartbeat", {}, { signal, isBackground: true });
        pauseMs = this.#leaseMs / 3;
      } catch (error) {
        if (!(error instanceof Unavailable)) break;
        pauseMs = 0;
      }
    }
    if (this.#reporting) return;
    this.#lost.abort(new Error("the gate has ended the order"));
    this.#client.transport.logger.warn(
      `${this.order.intentId} is in doubt until its write ends: the order is over`,
    );
  }

  async #report(report: Report): Promise<void> {
    const deadline = performance.now() + ORDER_MS;
    const plain = {
      ...report,
      undo: undefined,
      result: { omitted: "the gate refused the result" },
    };
    while (performance.now() < deadline) {
      try {
        const body = { ...report, result: { ...report.result, ...this.remarks } };
        await this.#client.sendOnOrder(this.order, "report", body, { isBackground: true });
        return;
      } catch (error) {
        if (error instanceof Unavailable) continue;
        const isAboutResult = !(error instanceof Refused) || [400, 413].includes(error.status);
        if (report === plain || !isAboutResult) {
          this.#client.transport.logger.warn(
            `${this.order.intentId} was not reported: ${String(error)}`,
          );
          return;
        }
        if (report.undo) {
          this.#client.transport.logger.warn(
            `${this.order.intentId} cannot be undone: ${String(error)}`,
          );
        }
        report = report.undo ? { ...report, undo: undefined } : plain;
      }
    }
  }
}
