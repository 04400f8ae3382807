// Runs: the conversation or job that a call belongs to, by which people find and undo it.
//
// Invariant: the run is sent as a header, so that no gate takes it for a part of the call.

import { AsyncLocalStorage } from "node:async_hooks";

const CHARS_MAX = 256;

const surrounding = new AsyncLocalStorage<string>();

/** Makes the calls of `body` part of this run, in place of their conversation. */
export function inRun<T>(name: string | undefined, body: () => T): T {
  const run = asName(name);
  return run === undefined ? body() : surrounding.run(run, body);
}

/** The run of the surrounding `inRun`, or else the conversation. */
export function currentRun(conversation?: unknown): string | undefined {
  return surrounding.getStore() ?? asName(conversation);
}

export function runHeaders(run = currentRun()): Record<string, string> {
  const name = run ?? asName(process.env.QGATE_RUN);
  return name === undefined ? {} : { "gate-run": encodeURIComponent(name.toWellFormed()) };
}

function asName(value: unknown): string | undefined {
  if (typeof value !== "string" && typeof value !== "number") return undefined;
  // The gate counts code points.
  return Array.from(String(value).trim()).slice(0, CHARS_MAX).join("") || undefined;
}
