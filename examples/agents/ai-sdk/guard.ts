// Puts a tool of the AI SDK behind the gate. `approval` only pauses the run; `tool` submits,
// claims, writes and reports, under the same key on a first and on a resumed run.

import { createHash } from "node:crypto";
import { type ModelMessage, tool } from "ai";
import type { z } from "zod";
import {
  awaitsApproval,
  type Gate,
  type Intent,
  type Order,
  Refused,
  type Report,
} from "./gate.js";

const HEARTBEAT_MS = 20_000;
/** Refusals of a claim after which the intent's phase says what has become of it. */
const MOVED_ON = ["not_allowed", "policy_changed"];

/** Thrown by a tool that is sure that it changed nothing. Any other error is a doubt. */
export class NotDone extends Error {}

interface Guarded<Input> {
  resource: string;
  trigger?: string;
  /** The tool's name. Reviewers see it, and no other tool can use its approvals. */
  action: string;
  /** Unique for each conversation: some providers number their tool calls from 0 in each. */
  conversation: string;
  description: string;
  inputSchema: z.ZodType<Input>;
  execute: (input: Input) => unknown;
}

interface Call {
  toolCallId: string;
  messages: ModelMessage[];
  abortSignal?: AbortSignal;
}

export function guard<Input>(gate: Gate, guarded: Guarded<Input>) {
  const { resource, trigger = "write", action, conversation, description, inputSchema } = guarded;

  function submit(input: Input, { toolCallId, messages }: Call): Promise<Intent> {
    // Earlier results under this id tell the turns apart where a provider reuses it.
    const turn = messages
      .flatMap((message) => (message.role === "tool" ? message.content : []))
      .filter((part) => part.type === "tool-result" && part.toolCallId === toolCallId).length;
    const call = canonical([conversation, turn, toolCallId, resource, action, input]);
    const key = createHash("sha256").update(call).digest("hex");
    return gate.submit(key, { resource, trigger, action, conversation, payload: input });
  }

  async function write(id: string, order: Order, input: Input): Promise<unknown> {
    // Only what was approved is written. `input` has passed the schema and its transforms already.
    const revised = canonical(order.payload) !== canonical(input);
    const approved = revised
      ? inputSchema.safeParse(order.payload)
      : ({ success: true, data: input } as const);
    // Throws if the order is already over, as one that was replayed to a retry may be.
    await gate.heartbeat(order);
    const beats = setInterval(() => gate.heartbeat(order).catch(console.error), HEARTBEAT_MS);
    try {
      if (!approved.success) throw new NotDone("the approved arguments do not fit the tool");
      const value = await guarded.execute(approved.data);
      await report(order, { status: "succeeded", result: { value } });
      return revised ? withNote(value, revisedNote(order.payload)) : value;
    } catch (error) {
      const notDone = error instanceof NotDone;
      await report(order, notDone ? { status: "failed", effect: "none" } : { status: "in_doubt" });
      if (notDone) return `${id} failed: ${error.message}. Nothing was written.`;
      return withNote(String(error), inDoubt(id));
    } finally {
      clearInterval(beats);
    }
  }

  /** Never throws: the write has happened. If no report arrives, the gate shows it as in doubt. */
  async function report(order: Order, outcome: Report): Promise<void> {
    await gate
      .report(order, outcome)
      // The result may be too large, or not JSON.
      .catch(() => gate.report(order, "result" in outcome ? { status: "succeeded" } : outcome))
      .catch(console.error);
  }

  async function execute(input: Input, call: Call): Promise<unknown> {
    let intent = await submit(input, call);
    if (intent.phase === "allowed") {
      const order = await gate.claim(intent.id).catch((error: unknown) => {
        if (error instanceof Refused && MOVED_ON.includes(error.code)) return undefined;
        throw error;
      });
      if (order?.run_by === "caller") return write(intent.id, order, input);
      intent = await gate.read(intent.id);
    }
    // A connector or another process is writing.
    if (["allowed", "claimed"].includes(intent.phase)) {
      intent = await gate.wait(intent.id, "done", call.abortSignal);
    }
    if (intent.phase !== "succeeded") return explain(intent);
    const result = intent.execution_id ? await gate.result(intent.execution_id) : undefined;
    // Without `value`, a connector made the write, and its result is new to the model.
    if (result?.value === undefined) return result ?? `${intent.id} was carried out.`;
    const note = `This is the recorded result of ${intent.id}. The call was not run again.`;
    return withNote(result.value, note);
  }

  async function approval(input: Input, call: Call) {
    const intent = await submit(input, call);
    if (!awaitsApproval(intent)) return undefined;
    return { type: "user-approval" as const, reason: intent.id };
  }

  return {
    tool: tool<Input, unknown, Record<string, unknown>>({ description, inputSchema, execute }),
    approval,
  };
}

function explain(intent: Intent): string {
  const { id, phase, block_reason, decided, effect, reasons = [] } = intent;
  if (phase === "in_doubt" || (phase === "failed" && effect !== "none")) return inDoubt(id);
  if (phase === "duplicate") return `A duplicate of ${id}. Nothing was written. Do not repeat it.`;
  // Every rule, so that the model can correct all of them in one attempt.
  const objections = reasons.filter(({ outcome }) => outcome !== "allow");
  const rules = objections.map(({ message }) => message).join("; ");
  if (awaitsApproval(intent)) {
    return `${id} is held: ${rules}. Nothing was written. Repeat it once it is approved.`;
  }
  if (phase === "held" || phase === "blocked") {
    return `${id} is blocked: ${rules}. Nothing was written. Do not repeat it.`;
  }
  const reason = decided?.reason ?? block_reason;
  return `${id} is ${phase}${reason ? `: ${reason}` : ""}. Nothing was written. Do not repeat it.`;
}

function revisedNote(payload: unknown): string {
  return `A reviewer revised this call. It ran with ${JSON.stringify(payload).slice(0, 4000)}.`;
}

function withNote(result: unknown, note: string): string {
  return `${typeof result === "string" ? result : JSON.stringify(result)}\n\n${note}`;
}

function inDoubt(id: string): string {
  return `${id} is in doubt: it may have been written. Do not repeat it; a person has to check.`;
}

/** A store of messages, such as PostgreSQL's jsonb, may reorder the members of an object. */
function canonical(value: unknown): string {
  return JSON.stringify(value, sortMembers);
}

function sortMembers(_: string, value: unknown): unknown {
  if (value === null || typeof value !== "object" || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
