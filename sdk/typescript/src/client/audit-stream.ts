// Follows the audit log across nodes, without gaps or repeats.

import { GateError, Unavailable } from "../errors.js";
import { onAbort, sleep } from "../waiting.js";
import type { AuditEntry } from "../wire/index.js";
import { readObject } from "./answers.js";
import { ANSWER_BYTES_MAX } from "./exchange.js";
import type { Query, Request, Transport } from "./transport.js";

/** The gate sends an event at least every five seconds. */
const SILENCE_MS = 15_000;

/** A position in the audit log. */
export interface Cursor {
  /** The `sequence` of the last entry that was read. */
  after?: number;
  /** The `index` of that entry. With it, the gate refuses a position that a restore has lost. */
  seenIndex?: number;
}

export function seenHeaders(seenIndex: number | undefined): Record<string, string> {
  return seenIndex === undefined ? {} : { "gate-seen-index": String(seenIndex) };
}

export async function* followAudit(
  transport: Transport,
  filters: Query,
  { after, seenIndex }: Cursor,
  signal: AbortSignal | undefined,
): AsyncGenerator<AuditEntry, never> {
  let heardAt = performance.now();
  while (performance.now() - heardAt <= transport.maxOutageMs + SILENCE_MS) {
    try {
      const request = { method: "GET", path: "/v1/audit/stream", query: { ...filters, after } };
      const headers = seenHeaders(seenIndex);
      const events = readEvents(transport, { ...request, headers, signal });
      for await (const { id = "", event, data = "" } of events) {
        if (!/^\d{1,15}$/.test(id)) continue;
        const body = readObject(data);
        seenIndex = typeof body.index === "number" ? body.index : undefined;
        if (event === undefined) yield body as AuditEntry;
        after = Number(id);
        heardAt = performance.now();
      }
    } catch (error) {
      if (error instanceof GateError && !(error instanceof Unavailable)) throw error;
    }
    await sleep(100, signal);
  }
  const position = `after: ${String(after)}, seenIndex: ${String(seenIndex)}`;
  throw new Unavailable(`no node streams the audit log; continue with ${position}`);
}

/** Server-sent events by field name, until the stream ends or another node is better. */
async function* readEvents(transport: Transport, request: Request) {
  const { stream, node } = await transport.openStream(request);
  const forget = onAbort(request.signal, () => stream.destroy());
  stream.setEncoding("utf8").setTimeout(SILENCE_MS, () => stream.destroy());
  let pending = "";
  try {
    for await (const chunk of stream as AsyncIterable<string>) {
      const events = (pending + chunk).split("\n\n");
      pending = events.pop() ?? "";
      if (pending.length > ANSWER_BYTES_MAX) return;
      for (const event of events) {
        const fields = event.split("\n").map((line) => /^(\w*):? ?(.*)$/s.exec(line) ?? []);
        yield Object.fromEntries(fields.map(([, name = "", value]) => [name, value]));
      }
      transport.nodes.probeFailed();
      if (events.length > 0 && transport.nodes.best !== node) return;
    }
    node.failed("silent");
  } catch {
    if (!request.signal?.aborted) node.failed("silent");
  } finally {
    forget();
    stream.destroy();
  }
}
