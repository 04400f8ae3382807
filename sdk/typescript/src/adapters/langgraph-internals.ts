// What the adapter reads of LangGraph's private state.

import { getConfig, type LangGraphRunnableConfig } from "@langchain/langgraph";

interface Scratchpad {
  resume: unknown[];
  /** The position in `resume` that was read last. */
  interruptCounter: number;
  /** The value of a resume that names no interrupt. */
  nullResume?: unknown;
}

const callCounts = new WeakMap<Scratchpad, Map<string, number>>();

/** Counts a call among the equal ones of the running task. A resume counts from 1 again. */
export function countInTask(call: string): number | undefined {
  const scratchpad = currentScratchpad();
  if (!scratchpad) return undefined;
  const counts = callCounts.get(scratchpad) ?? new Map<string, number>();
  callCounts.set(scratchpad, counts.set(call, (counts.get(call) ?? 0) + 1));
  return counts.get(call);
}

/** The values that the next calls of `interrupt` would return. This consumes none of them. */
export function unreadResumes(): unknown[] {
  const scratchpad = currentScratchpad();
  if (!scratchpad) return [];
  const { resume, interruptCounter, nullResume } = scratchpad;
  return [...resume.slice(interruptCounter + 1), ...(nullResume === undefined ? [] : [nullResume])];
}

function currentScratchpad(): Scratchpad | undefined {
  // Outside a graph there may be no config.
  const config = getConfig() as LangGraphRunnableConfig | undefined;
  return config?.configurable?.__pregel_scratchpad as Scratchpad | undefined;
}
