// What the adapter keeps in a run of OpenAI Agents, so that it is still there after a restart.
//
// A run's state has no place for the data of a tool, but it does store the messages of rejections.
// The data is therefore the message of a rejected call of a tool that does not exist.

import { type RunContext, RunToolApprovalItem } from "@openai/agents";

const NAME = "quorum_gate_calls";

export interface KeptCall {
  toolName: string;
  /** Names the invocation if the model's id does not. */
  id?: string | undefined;
  /** The intent for which the run has paused. */
  intentId?: string | undefined;
}

/** By the model's call id. */
export function keptCalls(run: RunContext | undefined): Map<string, KeptCall> {
  const text = run?.getRejectionMessage(NAME, NAME, { functionTool: false });
  return new Map(JSON.parse(text ?? "[]") as [string, KeptCall][]);
}

export function keep(run: RunContext, callId: string, call: KeptCall): void {
  const raw = { type: "hosted_tool_call", name: NAME, id: NAME } as const;
  const message = JSON.stringify([...keptCalls(run).set(callId, call)]);
  run.rejectTool(new RunToolApprovalItem(raw, undefined as never), { message });
}

/** A state that was loaded from a store has no public way to its context. */
export function contextOf(state: object): RunContext {
  return (state as { _context: RunContext })._context;
}
