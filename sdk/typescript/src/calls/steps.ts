// Numbers the equal calls of a LangGraph task, because a resume makes them again.
//
// This reads LangGraph's private configuration without importing it, since a program may use guards
// without the adapter.

import type { AsyncLocalStorage } from "node:async_hooks";
import { isPlainObject } from "../json.js";

interface Configurable {
  thread_id?: unknown;
  checkpoint_ns?: string;
  checkpoint_map?: Record<string, string>;
  __pregel_task_id?: string;
  __pregel_checkpointer?: {
    getTuple(config: object): Promise<{ pendingWrites?: [string, string, unknown][] } | undefined>;
  };
  __pregel_scratchpad?: object;
}

interface Config {
  configurable?: Configurable;
  metadata?: { langgraph_path?: unknown[] };
}

type Storage = AsyncLocalStorage<{ extra?: Record<symbol, Config> }>;

/** A running task that can be resumed. A resume has the same `name`, but another `run`. */
export interface Task {
  name: string;
  run: object;
  /** It begins with the namespaces of the tasks that run its graph as a subgraph. */
  namespace: string;
  /** Whether another task started it with LangGraph's `task`, which its namespace does not show. */
  isSubtask: boolean;
  earlierEnding(): Promise<Ending>;
}

/** How the earlier attempts of a task ended. */
export interface Ending {
  /** `stopped` is a crash, or a `Held` that the task threw. */
  kind: "finished" | "paused" | "stopped" | "failed";
  /** The intents that its last pause names in the way of the adapter. */
  pausedFor: unknown[];
}

export interface Step {
  /** The call's position among equal calls, from 1. */
  position: number;
  /** After a call that did not succeed, this makes its retry the same step. */
  release(): void;
}

const STORAGE = Symbol.for("ls:tracing_async_local_storage");
const CONFIG = Symbol.for("lc:child_config");
const PAUSE_CHANNELS = ["__interrupt__", "__resume__"];

const runs = new WeakMap<object, Map<string, Set<number>>>();

/** The configuration of the graph that the caller runs in, if any. */
export function graphConfig(): Configurable | undefined {
  return currentConfig()?.configurable;
}

/** The running task, if it can be resumed. */
export function resumableTask(): Task | undefined {
  const { configurable: config, metadata } = currentConfig() ?? {};
  if (!config?.__pregel_checkpointer || !config.__pregel_scratchpad) return undefined;
  return {
    name: JSON.stringify([String(config.thread_id), config.checkpoint_ns]),
    run: config.__pregel_scratchpad,
    namespace: config.checkpoint_ns ?? "",
    isSubtask: Array.isArray(metadata?.langgraph_path?.[1]),
    earlierEnding: () => earlierEnding(config),
  };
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

function currentConfig(): Config | undefined {
  const storage = (globalThis as Record<symbol, Storage | undefined>)[STORAGE];
  return storage?.getStore()?.extra?.[CONFIG];
}

async function earlierEnding(config: Configurable): Promise<Ending> {
  const { thread_id, checkpoint_map, __pregel_checkpointer, __pregel_task_id } = config;
  const checkpoint_ns = (config.checkpoint_ns ?? "").split("|").slice(0, -1).join("|");
  const configurable = { thread_id, checkpoint_ns, checkpoint_id: checkpoint_map?.[checkpoint_ns] };
  const { pendingWrites = [] } = (await __pregel_checkpointer?.getTuple({ configurable })) ?? {};
  const own = pendingWrites.filter(([task]) => task === __pregel_task_id);
  const error = own.findLast(([, channel]) => channel === "__error__");
  const pauses = own.filter(([, channel]) => channel === "__interrupt__");
  const pausedFor = pauses.flatMap(([, , interrupts]) => [interrupts].flat().flatMap(heldIntents));
  if (error) {
    const isHeld = (error[2] as { name?: unknown } | null)?.name === "Held";
    return { kind: isHeld ? "stopped" : "failed", pausedFor };
  }
  if (own.some(([, channel]) => !PAUSE_CHANNELS.includes(channel))) {
    return { kind: "finished", pausedFor };
  }
  return { kind: own.length > 0 ? "paused" : "stopped", pausedFor };
}

function heldIntents(interrupt: unknown): unknown[] {
  const value = isPlainObject(interrupt) ? interrupt.value : undefined;
  return isPlainObject(value) && "url" in value && "reason" in value ? [value.intentId] : [];
}
