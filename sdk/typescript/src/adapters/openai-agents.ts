// Guards function tools of the OpenAI Agents SDK.
//
// `needsApproval` only pauses the run. The tool itself submits, claims, writes and reports, under
// the same key in a first and in a resumed run, so `state.approve` alone writes nothing.

import { createHash, randomUUID } from "node:crypto";
import {
  type FunctionTool,
  RunContext,
  type RunToolApprovalItem,
  tool,
  type ToolExecuteArgument,
  type ToolInputParameters,
  type ToolOptions as FunctionToolOptions,
} from "@openai/agents";
import { Recent } from "../calls/memory.js";
import { withNote } from "../calls/outcome.js";
import { isSchema } from "../calls/revision.js";
import { DENIED } from "../calls/send.js";
import { Misconfigured } from "../errors.js";
import type { Gate } from "../gate.js";
import { canonical, isPlainObject } from "../json.js";
import type { Abortable } from "../waiting.js";
import { contextOf, keep, keptCalls } from "./openai-agents-state.js";
import {
  type Conversation,
  GuardedTool,
  type Invocation,
  isUnique,
  readConversation,
  type ToolOptions,
  withdrawIfHeld,
} from "./tool-call.js";
import { checkFramework } from "./versions.js";

export interface GuardOptions<Args, Context> extends ToolOptions<Args> {
  /** Unique for each conversation. A function gets the `context` of the run. */
  conversation: Conversation<Context>;
}

/** What `run` returns. */
export interface PausedRun {
  runContext: object;
  interruptions: RunToolApprovalItem[];
  state: { approve(interruption: RunToolApprovalItem): void };
}

/** The members of a tool's definition that the adapter reads, for any type of arguments. */
interface Definition {
  name?: string;
  parameters: unknown;
  needsApproval?: boolean | ((run: RunContext, args: never, callId?: string) => Promise<boolean>);
  execute: (args: never, run?: RunContext, details?: Details) => unknown;
}

type Details = Parameters<FunctionTool["invoke"]>[2];

/** The model's input for the arguments that a schema made of it. */
const inputs = new WeakMap<object, unknown>();

/**
 * Makes a function tool, as `tool` does. It takes the definition and not a finished tool, because a
 * finished tool turns its errors into results, and the gate would record them as successes.
 */
export function guardedTool<Params extends ToolInputParameters = undefined, Context = unknown>(
  gate: Gate,
  { conversation, ...options }: GuardOptions<ToolExecuteArgument<Params>, Context>,
  definition: FunctionToolOptions<Params, Context>,
): FunctionTool<Context, Params, unknown> {
  checkFramework(gate, "openai-agents", [Reflect.get(RunContext.prototype, "getRejectionMessage")]);
  const {
    execute,
    parameters,
    needsApproval: own,
    name = execute?.name,
  } = definition as Definition;
  if (typeof execute !== "function") {
    throw new Misconfigured("pass the definition that you would pass to tool(), with its execute");
  }
  if (definition.outputSchema !== undefined) {
    throw new Misconfigured(
      "a guarded tool cannot have an outputSchema, because it may return text",
    );
  }
  if (typeof conversation !== "function") readConversation(conversation, undefined);
  const guarded = new GuardedTool(gate, name, parameters, options);
  // `needsApproval` gets a copy of the arguments, so it finds the input by their digest.
  // The framework may drop the original before then, so a weak reference would not do.
  const inputsByDigest = new Recent<unknown>();
  const watched = watchParsing(parameters, (sent, args) => {
    if (!isPlainObject(args)) return;
    inputs.set(args, sent);
    inputsByDigest.set(digestOf(args), sent);
  });
  const inputOf = (args: object) => inputs.get(args) ?? inputsByDigest.get(digestOf(args));
  const invocation = (
    args: unknown,
    run: RunContext | undefined,
    callId: string | undefined,
  ): Invocation => ({
    args,
    sent: inputOf(args as object),
    conversation: readConversation(conversation, run?.context as Context),
    identity: callId === undefined ? undefined : [keptCalls(run).get(callId)?.id ?? callId],
  });
  const wrapped: Pick<Definition, "needsApproval" | "execute"> = {
    needsApproval: async (run, args, callId) => {
      if (callId !== undefined) nameInvocation(run, made.name, callId);
      // The user is asked first, so that a decision at the gate cannot stand in for the user's.
      if (typeof own === "function" ? await own(run, args, callId) : own) return true;
      if (callId === undefined) return false;
      const intentId = await guarded.pausesFor(invocation(args, run, callId));
      if (intentId) {
        keep(run, callId, { ...keptCalls(run).get(callId), toolName: made.name, intentId });
      }
      return intentId !== undefined;
    },
    execute: async (args, run, details) => {
      const call = { ...invocation(args, run, details?.toolCall?.callId), signal: details?.signal };
      const ending = await guarded.run(call, (approved): unknown =>
        execute(approved, run, details),
      );
      return ending.kind === "stopped" ? ending.note : withNote(ending.result, ending.note);
    },
  };
  const made = tool({ ...definition, ...wrapped, name, parameters: watched } as typeof definition);
  // Zod keeps a schema's description by the identity of the schema, which a proxy does not have.
  made.parameters = tool({ ...definition, name } as typeof definition).parameters;
  withdrawRejected(made, guarded);
  return made;
}

function nameInvocation(run: RunContext, toolName: string, callId: string): void {
  if (isUnique(callId, toolName) || keptCalls(run).has(callId)) return;
  // An approved call that is not kept was paused by an earlier version, under the model's id.
  const isResumed = run.isToolApproved({ toolName, callId });
  keep(run, callId, { toolName, id: isResumed ? undefined : randomUUID() });
}

/** A tool is told nothing of `state.reject`, but `isEnabled` is called before each turn. */
function withdrawRejected<Context>(
  made: Pick<FunctionTool<Context>, "name" | "isEnabled">,
  guarded: GuardedTool,
): void {
  const { isEnabled } = made;
  made.isEnabled = async (run, agent) => {
    for (const [callId, { intentId, ...call }] of keptCalls(run)) {
      const { toolName } = call;
      if (
        intentId &&
        toolName === made.name &&
        run.isToolApproved({ toolName, callId }) === false
      ) {
        await guarded.withdraw(intentId, DENIED);
        keep(run, callId, call);
      }
    }
    return isEnabled(run, agent);
  };
}

/** The schema, which also reports what it parses. `needsApproval` has no other way to the input. */
function watchParsing(schema: unknown, report: (sent: unknown, args: unknown) => void): unknown {
  if (!isSchema(schema)) return schema;
  const standard = schema["~standard"];
  const parse = (sent: unknown) => {
    const copy = structuredClone(sent);
    const args = (schema as unknown as { parse(sent: unknown): unknown }).parse(sent);
    report(copy, args);
    return args;
  };
  const validate = (sent: unknown) => {
    const copy = structuredClone(sent);
    const result = standard.validate(sent);
    if ("value" in result) report(copy, result.value);
    return result;
  };
  const overrides: Record<string | symbol, unknown> = {
    "~standard": Object.create(standard, { validate: { value: validate } }) as unknown,
    ...("parse" in schema && { parse }),
  };
  return new Proxy(schema, {
    get: (target, name): unknown =>
      Object.hasOwn(overrides, name) ? overrides[name] : Reflect.get(target, name),
  });
}

function digestOf(args: object): string {
  try {
    return createHash("sha256").update(canonical(args)).digest("hex");
  } catch {
    // The call itself refuses arguments that have no JSON form, and says why.
    return "";
  }
}

/** The intent for which the run has just paused, or undefined if the gate was not the cause. */
export function intentIdOf(
  { runContext }: Pick<PausedRun, "runContext">,
  { rawItem }: RunToolApprovalItem,
): string | undefined {
  return rawItem.type === "function_call"
    ? keptCalls(runContext as RunContext).get(rawItem.callId)?.intentId
    : undefined;
}

/**
 * Waits until the calls for which the gate paused the run are decided, and approves them in its
 * state. It returns whether there were any.
 *
 * That only wakes the calls. After a rejection, a tool writes nothing and tells the model.
 */
export async function waitForDecisions(
  gate: Gate,
  result: PausedRun,
  { signal }: Abortable = {},
): Promise<boolean> {
  const decisions = result.interruptions.map(async (interruption) => {
    const intentId = intentIdOf(result, interruption);
    if (intentId === undefined) return false;
    if (!isRejected(result.runContext, interruption)) await gate.wait(intentId, { signal });
    // The user may also have rejected it during the wait.
    if (!isRejected(result.runContext, interruption)) result.state.approve(interruption);
    return true;
  });
  return (await Promise.all(decisions)).includes(true);
}

/**
 * Before a follow-up message, this withdraws the paused calls that are still held, and returns
 * whether to resume the run, so that the approved calls write and the model learns of the others.
 */
export async function withdrawHeld(
  gate: Gate,
  state: PausedRun["state"] & { getInterruptions(): RunToolApprovalItem[] },
): Promise<boolean> {
  let isPaused = false;
  for (const interruption of state.getInterruptions()) {
    const intentId = intentIdOf({ runContext: contextOf(state) }, interruption);
    if (intentId === undefined) continue;
    await withdrawIfHeld(gate, intentId);
    if (!isRejected(contextOf(state), interruption)) state.approve(interruption);
    isPaused = true;
  }
  return isPaused;
}

/** `state.approve` would replace the user's rejection. */
function isRejected(run: object, { rawItem }: RunToolApprovalItem): boolean {
  if (rawItem.type !== "function_call") return false;
  const { name: toolName, callId } = rawItem;
  return (run as RunContext).isToolApproved({ toolName, callId }) === false;
}
