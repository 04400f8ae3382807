// Numbers the equal calls of a LangGraph task, because a resume makes them again.
//
// This reads LangGraph's private configuration without importing it, since a program may use guards
// without the adapter.

import type { AsyncLocalStorage } from "node:async_hooks";

interface Configurable {
  thread_id?: unknown;
  checkpoint_ns?: string;
  __pregel_checkpointer?: unknown;
  __pregel_scratchpad?: object;
}

type Storage = AsyncLocalStorage<{ extra?: Record<symbol, { configurable?: Configurable }> }>;

export interface Step {
  /** The call's position among equal calls, from 1. */
  position: number;
  /** After a call that did not succeed, this makes its retry the same step. */
  release(): void;
}

const STORAGE = Symbol.for("ls:tracing_async_local_storage");
const CONFIG = Symbol.for("lc:child_config");

const runs = new WeakMap<object, Map<string, Set<number>>>();

/** The configuration of the graph that the caller runs in, if any. */
export function graphConfig(): Configurable | undefined {
  const storage = (globalThis as Record<symbol, Storage | undefined>)[STORAGE];
  return storage?.getStore()?.extra?.[CONFIG]?.configurable;
}

/** The running task, if it can be resumed. A resume has the same `name`, but another `run`. */
export function resumableTask(): { name: string; run: object } | undefined {
  const config = graphConfig();
  if (!config?.__pregel_checkpointer || !config.__pregel_scratchpad) return undefined;
  const name = JSON.stringify([String(config.thread_id), config.checkpoint_ns]);
  return { name, run: config.__pregel_scratchpad };
}

export function takeStep(run: object, call: string): Step {
  const calls = runs.get(run) ?? new Map<string, Set<number>>();
  const taken = calls.get(call) ?? new Set<number>();
  runs.set(run, calls.set(call, taken));
  let position = 1;
  while (taken.has(position)) position++;
  taken.add(position);
  return { position, release: () => void taken.delete(position) };
}
