// Guards tools of the Vercel AI SDK.
//
// `toolApproval` only pauses the run. The tool itself claims, writes and reports, so an approval in
// the framework alone writes nothing.

import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
// A named import that an old version lacks would fail before `checkFramework` can say why.
import * as ai from "ai";
import type {
  InferToolInput,
  ModelMessage,
  Tool,
  ToolApprovalStatus,
  ToolModelMessage,
  ToolSet,
} from "ai";
import { Misconfigured } from "../errors.js";
import type { Gate } from "../gate.js";
import { isPlainObject } from "../json.js";
import { refuseUnknownOptions } from "../options.js";
import type { Abortable } from "../waiting.js";
import {
  type ChatTool,
  chatTools,
  INTENT_ID,
  outputOf,
  type PausedCall,
  pausedCalls,
  withdrawUnanswered,
} from "./ai-sdk-chat.js";
import { defaultedPaths, withValuesOf } from "./defaults.js";
import {
  type Conversation,
  drain,
  GuardedTool,
  type Invocation,
  isUnique,
  readConversation,
  type ToolOptions,
} from "./tool-call.js";
import { checkFramework } from "./versions.js";

export type { ToolOptions };
export { resumeChat } from "./ai-sdk-chat.js";

/** By its arguments: the id of an invocation whose model may reuse its call ids. */
const invocationIds = new WeakMap<object, string>();

/** For arguments that a schema made: the model's input, and the input that a resume parses. */
const inputs = new WeakMap<object, { sent: unknown; stored: unknown }>();

/** A guarded tool's output if the gate has something to tell the model. */
export interface GateNote {
  gate: string;
  /** The result of a write that was revised, or made earlier. */
  result?: unknown;
}

export interface GuardToolsOptions<Tools extends ToolSet> {
  /** The resource, or the options, of each tool that writes. Other tools are left as they are. */
  resources: { [Name in keyof Tools]?: string | ToolOptions<InferToolInput<Tools[Name]>> };
  /** Unique for each conversation. A function gets the tool's entry in `toolsContext`. */
  conversation: Conversation<never>;
}

type WithNotes<Original> =
  Original extends Tool<infer Input, infer Output, infer Context>
    ? Tool<Input, Output | GateNote, Context>
    : Original;

interface ApprovalOptions {
  toolCallId: string;
  messages: ModelMessage[];
  toolContext: unknown;
}

interface ApprovalRequest {
  type: "tool-approval-request";
  approvalId: string;
  reason?: string;
}

type Approval = (input: unknown, options: ApprovalOptions) => Promise<ToolApprovalStatus>;

/** Spread it into the options of `generateText`, `streamText` or `ToolLoopAgent`. */
export interface GuardedTools<Tools extends ToolSet, Names extends keyof Tools> {
  tools: { [Name in keyof Tools]: Name extends Names ? WithNotes<Tools[Name]> : Tools[Name] };
  toolApproval: Record<Names, Approval>;
  /** Withdraws denied calls. An `onStart` of your own replaces it, and so has to call it. */
  experimental_onStart: (event: StartEvent) => Promise<void>;
}

interface StartEvent {
  messages?: readonly ModelMessage[] | undefined;
  toolsContext?: unknown;
}

export function guardTools<Tools extends ToolSet, const Options extends GuardToolsOptions<Tools>>(
  gate: Gate,
  tools: Tools,
  { resources, conversation, ...others }: Options & GuardToolsOptions<Tools>,
): GuardedTools<Tools, keyof Options["resources"] & keyof Tools> {
  checkFramework(gate, "ai-sdk", [ai.asSchema]);
  refuseUnknownOptions(others, { resources, conversation }, "guardTools");
  if (typeof conversation !== "function") readConversation(conversation, undefined);
  const result = {
    tools: { ...tools } as Record<string, unknown>,
    toolApproval: {} as Record<string, Approval>,
    // Under its older name, it does not replace the `onStart` of a program.
    experimental_onStart: ({ messages = [], toolsContext }: StartEvent): Promise<void> =>
      withdrawUnanswered(result.tools as ToolSet, messages, toolsContext as never).catch(
        (error: unknown) => {
          gate.transport.logger.warn(`A denied call may not be withdrawn. ${String(error)}`);
        },
      ),
  };
  for (const [name, target] of Object.entries<unknown>(resources)) {
    const tool = Object.hasOwn(tools, name) ? (tools[name] as AnyTool) : undefined;
    // A misspelled name would leave the real tool without a gate.
    if (!tool?.execute) {
      const known = Object.keys(tools).join(", ");
      throw new Misconfigured(
        `there is no tool "${name}" with an execute function among: ${known}`,
      );
    }
    const guarded = new GuardedTool(gate, name, tool.inputSchema, target as string);
    result.tools[name] = guardedTool(guarded, tool, conversation);
    result.toolApproval[name] = approval(gate, guarded, tool, conversation);
  }
  return result as never;
}

/**
 * Waits until the calls for which the gate paused a run are decided, and returns the message that
 * resumes it. It returns undefined if there are no such calls.
 *
 * The message only wakes the calls. After a rejection, a tool writes nothing and tells the model.
 */
export async function waitForDecisions(
  gate: Gate,
  content: readonly { type: string }[],
  { signal }: Abortable = {},
): Promise<ToolModelMessage | undefined> {
  const requests = content.filter(
    (part): part is ApprovalRequest => part.type === "tool-approval-request",
  );
  const held = requests.filter(({ reason = "" }) => INTENT_ID.test(reason));
  if (held.length === 0) return undefined;
  await Promise.all(held.map(({ reason = "" }) => gate.wait(reason, { signal })));
  const type = "tool-approval-response";
  return {
    role: "tool",
    content: held.map(({ approvalId }) => ({ type, approvalId, approved: true })),
  };
}

type AnyTool = Tool<unknown, unknown, Record<string, unknown>>;

function guardedTool(
  guarded: GuardedTool,
  tool: AnyTool,
  conversation: Conversation<never>,
): AnyTool {
  const { execute, toModelOutput } = tool;
  const inside: ChatTool = {
    guarded,
    resumed: (args, paused, context) =>
      resumed(args, paused, readConversation(conversation, context as never)),
    run: (call, options) =>
      guarded.run(call, (args) => drain(execute?.call(tool, args, options as never), "last item")),
  };
  const made: AnyTool = {
    ...tool,
    inputSchema: keepingDefaults(tool.inputSchema),
    // A note would not pass the tool's own schema.
    outputSchema: undefined,
    toModelOutput:
      toModelOutput &&
      ((call) =>
        isNote(call.output)
          ? { type: "text", value: JSON.stringify(call.output) }
          : toModelOutput(call)),
    execute: async (input, options) => {
      const call = invocation(
        guarded,
        input,
        { ...options, toolContext: options.context },
        conversation,
      );
      return outputOf(await inside.run({ ...call, signal: options.abortSignal }, options));
    },
  };
  chatTools.set(made, inside);
  return made;
}

/**
 * A resumed run parses the stored input again, and refuses a result that differs from the first.
 * The framework stores the object that it gave to the schema, so the defaults are written into it.
 */
function keepingDefaults(original: AnyTool["inputSchema"]): AnyTool["inputSchema"] {
  const schema = ai.asSchema(original);
  if (!schema.validate) return original;
  const validate = schema.validate.bind(schema);
  return ai.jsonSchema(() => schema.jsonSchema, {
    async validate(input) {
      const result = await validate(input);
      if (!result.success || !isPlainObject(input) || !isPlainObject(result.value)) return result;
      const [sent, paths] = [structuredClone(input), defaultedPaths(input, result.value)];
      if (paths.length > 0 && Object.isExtensible(input) && isCloneable(result.value)) {
        const filled = withValuesOf(result.value, input, paths);
        if (await parsesTo(original, filled, result.value)) Object.assign(input, filled);
      }
      inputs.set(result.value, { sent, stored: input });
      return result;
    },
  });
}

async function parsesTo(schema: AnyTool["inputSchema"], input: unknown, args: unknown) {
  try {
    const result = await ai.asSchema(schema).validate?.(structuredClone(input));
    return result?.success === true && isDeepStrictEqual(result.value, args);
  } catch {
    // A transform may throw on a default, which is a value that it does not otherwise get.
    return false;
  }
}

function isCloneable(value: unknown): boolean {
  try {
    structuredClone(value);
    return true;
  } catch {
    return false;
  }
}

function approval(
  gate: Gate,
  guarded: GuardedTool,
  tool: AnyTool,
  conversation: Conversation<never>,
): Approval {
  return async (input, options) => {
    // An entry in `toolApproval` overrides the tool's own setting, which has to stay in force. The
    // user is asked first, so that a decision at the gate cannot stand in for the user's.
    const { needsApproval: own } = tool;
    const context = options.toolContext as never;
    if (typeof own === "function" ? await own(input, { ...options, context }) : own) {
      return "user-approval";
    }
    const intentId = await guarded.pausesFor(invocation(guarded, input, options, conversation));
    if (intentId === undefined) return undefined;
    const stored = inputs.get(input as object)?.stored;
    if (stored !== undefined && !(await parsesTo(tool.inputSchema, stored, input))) {
      await gate.cancel(intentId, { reason: "the agent's run could not resume this call" });
      throw new Misconfigured(
        "the tool's schema makes other values from the same input each time, so the AI SDK " +
          'would refuse to resume the call. Set hold to "wait", or generate such values in a ' +
          "default that has no transform",
      );
    }
    return { type: "user-approval", reason: intentId };
  };
}

function invocation(
  { name }: GuardedTool,
  args: unknown,
  { toolCallId, messages, toolContext }: ApprovalOptions,
  conversation: Conversation<never>,
): Invocation {
  const chat = readConversation(conversation, toolContext as never);
  const paused = pausedCalls(messages).findLast((call) => call.toolCallId === toolCallId);
  const isResumed = paused !== undefined && !paused.hasResult && messages.at(-1)?.role === "tool";
  const hasUniqueId = isUnique(toolCallId, name);
  if (isResumed && (paused.intentId !== undefined || !hasUniqueId)) {
    return resumed(args, paused, chat);
  }
  if (!hasUniqueId && isPlainObject(args) && !invocationIds.has(args)) {
    invocationIds.set(args, randomUUID());
  }
  const turn = messages
    .flatMap((message) => (message.role === "tool" ? message.content : []))
    .filter((part) => part.type === "tool-result" && part.toolCallId === toolCallId).length;
  return {
    args,
    sent: inputs.get(args as object)?.sent,
    keepsArgs: true,
    conversation: chat,
    identity: [invocationIds.get(args as object) ?? turn, toolCallId],
  };
}

function resumed(
  args: unknown,
  { approvalId, intentId, toolCallId }: PausedCall,
  conversation: string,
): Invocation {
  const sent = inputs.get(args as object)?.sent;
  const paused = { pausedFor: intentId, pausedAs: [0, toolCallId] };
  return { args, sent, keepsArgs: true, conversation, identity: [approvalId], ...paused };
}

function isNote(output: unknown): boolean {
  if (!isPlainObject(output) || typeof output.gate !== "string") return false;
  return Object.keys(output).every((name) => name === "gate" || name === "result");
}
