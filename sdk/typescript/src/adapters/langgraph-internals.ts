// What the adapter reads of LangGraph's private state.

// A named import that an old version lacks would fail before `checkFramework` can say why.
import * as langgraph from "@langchain/langgraph";
import type { LangGraphRunnableConfig } from "@langchain/langgraph";

interface Scratchpad {
  resume: unknown[];
  /** The position in `resume` that was read last. */
  interruptCounter: number;
  /** The value of a resume that names no interrupt. */
  nullResume?: unknown;
}

const toolRuns = new WeakMap<object, { task: Scratchpad | undefined }>();

/** An object that stands for this run of a tool call, or else of the task. A resume has another. */
export function currentRun(toolCall: object | undefined): object | undefined {
  const task = currentScratchpad();
  if (!toolCall) return task;
  const run = toolRuns.get(toolCall);
  if (!run || run.task !== task) toolRuns.set(toolCall, { task });
  return toolRuns.get(toolCall);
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
  const config = langgraph.getConfig() as LangGraphRunnableConfig | undefined;
  return config?.configurable?.__pregel_scratchpad as Scratchpad | undefined;
}
