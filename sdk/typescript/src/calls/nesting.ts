// Knows which writes the current code is part of.

import { AsyncLocalStorage } from "node:async_hooks";
import type { Permit } from "./permit.js";

interface Write {
  resource: string;
  permit: Permit | undefined;
  /** Timers and connections that a write has created keep its async context after it has ended. */
  isRunning: boolean;
}

const writes = new AsyncLocalStorage<readonly Write[]>();

export async function asWrite<T>(
  what: Omit<Write, "isRunning">,
  body: () => T,
): Promise<Awaited<T>> {
  const write = { ...what, isRunning: true };
  try {
    return await writes.run([...running(), write], body);
  } finally {
    write.isRunning = false;
  }
}

/** Without a resource, any write counts. */
export function isInsideWrite(resource?: string): boolean {
  return running().some((write) => resource === undefined || write.resource === resource);
}

/** The permit of the innermost write, if that is a tool's. */
export function currentPermit(): Permit | undefined {
  return running().at(-1)?.permit;
}

function running(): Write[] {
  return (writes.getStore() ?? []).filter(({ isRunning }) => isRunning);
}
