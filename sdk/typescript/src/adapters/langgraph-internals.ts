// What the adapter reads of LangGraph's private state.

import { getConfig, type LangGraphRunnableConfig } from "@langchain/langgraph";

interface Scratchpad {
  resume: unknown[];
  /** The position in `resume` that was read last. */
  interruptCounter: number;
  /** The value of a resume that names no interrupt. */
  nullResume?: unknown;
}

/** The values that the next calls of `interrupt` would return. This consumes none of them. */
export function unreadResumes(): unknown[] {
  // Outside a graph there may be no config.
  const config = getConfig() as LangGraphRunnableConfig | undefined;
  const scratchpad = config?.configurable?.__pregel_scratchpad as Scratchpad | undefined;
  if (!scratchpad) return [];
  const { resume, interruptCounter, nullResume } = scratchpad;
  return [...resume.slice(interruptCounter + 1), ...(nullResume === undefined ? [] : [nullResume])];
}
