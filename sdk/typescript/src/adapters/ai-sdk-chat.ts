// Continues or withdraws the paused calls that the messages of a chat contain.
//
// Invariant: messages may come from a browser, so an intent that they name is touched only if it is
// that very call of this conversation.

// A named import that an old version lacks would fail before `checkFramework` can say why.
import * as ai from "ai";
import type { ModelMessage, ToolSet, UIMessage } from "ai";
import { DENIED, LEFT_BEHIND } from "../calls/send.js";
import { GateError } from "../errors.js";
import { type Ending, type GuardedTool, type Invocation, isHeld } from "./tool-call.js";

export const INTENT_ID = /^int_[0-9a-f]+$/;

/** What the messages say about a call for which the run has paused. */
export interface PausedCall {
  toolName: string;
  toolCallId: string;
  input: unknown;
  approvalId: string;
  intentId: string | undefined;
  isApproved?: boolean;
  hasResult?: boolean;
  isFollowed?: boolean;
}

/** The inside of a tool that `guardTools` made. */
export interface ChatTool {
  guarded: GuardedTool;
  resumed(args: unknown, paused: PausedCall, context: unknown): Invocation;
  run(call: Invocation, options: object): Promise<Ending<unknown>>;
}

export const chatTools = new WeakMap<object, ChatTool>();

type Contexts = Record<string, unknown> | undefined;
type Part = UIMessage["parts"][number];

/**
 * Brings a chat up to date without waiting for reviewers. It carries out the paused calls that are
 * approved, and withdraws those that the user has denied, wherever they are in the chat.
 *
 * Store `messages`, and give the model `modelMessages`, which also explain the calls that are held.
 */
export async function resumeChat<Message extends UIMessage>(
  { tools }: { tools: ToolSet },
  chat: readonly Message[],
  { toolsContext }: { toolsContext?: Contexts } = {},
): Promise<{ messages: Message[]; modelMessages: ModelMessage[] }> {
  const [messages, told]: [Message[], Message[]] = [[], []];
  const history = () => ai.convertToModelMessages(told, { tools });
  for (const message of chat) {
    const parts = [];
    for (const part of message.parts) parts.push(await resume(part, tools, toolsContext, history));
    messages.push({ ...message, parts: parts.map(({ stored }) => stored) });
    told.push({ ...message, parts: parts.map(({ stored, forModel }) => forModel ?? stored) });
  }
  return { messages, modelMessages: await history() };
}

/** Withdraws the paused calls that the AI SDK will never run. */
export async function withdrawUnanswered(
  tools: ToolSet,
  messages: readonly ModelMessage[],
  contexts: Contexts,
): Promise<void> {
  for (const paused of pausedCalls(messages)) {
    const isDenied = paused.isApproved === false;
    if (!isDenied && (paused.hasResult || !paused.isFollowed)) continue;
    const found = await find(paused, tools, contexts);
    await found?.tool.guarded.withdraw(found.intentId, isDenied ? DENIED : LEFT_BEHIND);
  }
}

export function pausedCalls(messages: readonly ModelMessage[]): PausedCall[] {
  const calls = new Map<string, { toolName: string; input: unknown; paused?: PausedCall }>();
  const found = new Map<string, PausedCall>();
  for (const { role, content } of messages) {
    if (role === "user") for (const paused of found.values()) paused.isFollowed = true;
    for (const part of typeof content === "string" ? [] : content) {
      const call = "toolCallId" in part ? calls.get(part.toolCallId) : undefined;
      if (part.type === "tool-call") {
        calls.set(part.toolCallId, { toolName: part.toolName, input: part.input });
      } else if (part.type === "tool-approval-request" && call) {
        const { toolCallId, approvalId, reason = "", inputSchemaInput: input = call.input } = part;
        const intentId = INTENT_ID.exec(reason)?.[0];
        call.paused = { toolName: call.toolName, toolCallId, input, approvalId, intentId };
        found.set(approvalId, call.paused);
      } else if (part.type === "tool-approval-response") {
        const paused = found.get(part.approvalId);
        if (paused) paused.isApproved ??= part.approved;
      } else if (part.type === "tool-result" && call?.paused) {
        call.paused.hasResult = true;
      }
    }
  }
  return [...found.values()];
}

export function outputOf(ending: Ending<unknown>): unknown {
  if (ending.kind === "stopped") return { gate: ending.note };
  if (!ending.note && (ending.kind === "ran" || ending.isReplay)) return ending.result;
  return { gate: ending.note || "The write was carried out.", result: ending.result };
}

async function resume(
  part: Part,
  tools: ToolSet,
  contexts: Contexts,
  history: () => Promise<ModelMessage[]>,
): Promise<{ stored: Part; forModel?: Part }> {
  if (!ai.isToolUIPart(part)) return { stored: part };
  if (part.state !== "approval-requested" && part.state !== "approval-responded") {
    return { stored: part };
  }
  const [{ toolCallId, approval }, toolName] = [part, ai.getToolName(part)];
  const intentId = INTENT_ID.exec(approval.requestReason ?? "")?.[0];
  const input = approval.inputSchemaInput ?? part.input;
  const paused = { toolName, toolCallId, input, approvalId: approval.id, intentId };
  const found = await find(paused, tools, contexts);
  if (!found) return { stored: part };
  // If the gate has already made the write, the model then gets its result instead of a denial.
  if (approval.approved === false) await found.tool.guarded.withdraw(found.intentId, DENIED);
  const ended = (members: object) =>
    ({ ...part, approval: undefined, ...members }) as unknown as Part;
  const options = { toolCallId, messages: await history(), context: contexts?.[toolName] };
  try {
    const ending = await found.tool.run(
      { ...found.call, isDenied: approval.approved === false },
      options,
    );
    const answered = ended({ state: "output-available", output: outputOf(ending) });
    return isHeld(ending) ? { stored: part, forModel: answered } : { stored: answered };
  } catch (error) {
    if (error instanceof GateError) throw error;
    return { stored: ended({ state: "output-error", errorText: String(error) }) };
  }
}

async function find(paused: PausedCall, tools: ToolSet, contexts: Contexts) {
  const { toolName, intentId, input } = paused;
  const definition = tools[toolName];
  const tool = definition && chatTools.get(definition);
  if (!tool || intentId === undefined) return undefined;
  const parsed = await ai.asSchema(definition.inputSchema).validate?.(structuredClone(input));
  const call = tool.resumed(parsed?.success ? parsed.value : input, paused, contexts?.[toolName]);
  return (await tool.guarded.hasPausedFor(call)) ? { tool, call, intentId } : undefined;
}
