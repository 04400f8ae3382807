// One tool call on its way through the gate: what all adapters share.

import { types } from "node:util";
import { withdraw } from "../calls/attempt.js";
import {
  Call,
  CALL_OPTIONS,
  type CallOptions,
  checkCallOptions,
  refuseMissingScope,
} from "../calls/call.js";
import { check } from "../calls/guard.js";
import { findPaused } from "../calls/paused.js";
import { isSchema, type Schema } from "../calls/revision.js";
import { run } from "../calls/run.js";
import { DENIED, LEFT_BEHIND } from "../calls/send.js";
import { checkKeyLifetime } from "../client/bodies.js";
import {
  AlreadyDone,
  GateError,
  Held,
  InDoubt,
  KeyReused,
  Misconfigured,
  NotDone,
  PREVIEW_PENDING,
  Refused,
  Unavailable,
} from "../errors.js";
import type { Gate } from "../gate.js";
import { digest, encode, same } from "../json.js";
import { refuseUnknownOptions } from "../options.js";
import { defaultedPaths, earlierForms, generatedPaths } from "./defaults.js";

/** Refusals that the arguments can cause. Others, such as a wrong API key, are not for a model. */
const ABOUT_THE_CALL = [400, 409, 413, 422];

/** The phases of the intents that a model's new call may repeat. */
const REPEATED = ["in_doubt"] as const;
const REPEATED_AFTER_TELL = ["held", "allowed", "in_doubt"] as const;

/** The ids of most providers, which no other call has. Some count from 0 in each turn instead. */
const RANDOM_ID = /[A-Za-z0-9]{20}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/;

const NOT_REPRODUCED =
  "the call was not run, because it differs from its first attempt. Either the tool's options " +
  "have changed, or its schema makes other values from the same input each time. " +
  "Generate such values in a default, not in a transform";

/** How the calls of one tool reach the gate. The default of `action` is the tool's name. */
export interface ToolOptions<Args> extends Omit<
  CallOptions<Args, unknown>,
  "hold" | "signal" | "copyArguments"
> {
  /**
   * What a held call does: `pause` the run, which is the default; `wait` for the decision; or
   * `tell` the model to repeat the call once it is approved. A tool always tells the model of a
   * refusal, so `wait_or_tell` is the same as `wait`.
   */
  hold?: "pause" | "wait" | "tell" | "wait_or_tell";
}

/** A tool's arguments are part of the run's history, so its function always gets a copy. */
const TOOL_OPTIONS = Object.fromEntries(
  Object.entries(CALL_OPTIONS).filter(([name]) => name !== "signal" && name !== "copyArguments"),
);

/** What a framework knows about one call. */
export interface Invocation {
  args: unknown;
  /** The model's input, before the tool's schema made `args` of it. */
  sent?: unknown;
  /** Whether a resumed run has the same `args`. Otherwise it parses `sent` again. */
  keepsArgs?: boolean;
  /** Whether the model is told to repeat the call if it is held, whatever `hold` says. */
  isTold?: boolean;
  conversation: string;
  /** The name of the conversation for people, if it is another. */
  run?: string | undefined;
  /** Tells the call from others in the conversation, and survives a resume. */
  identity: readonly unknown[] | undefined;
  /** Whether a node's own code makes the call, and not a model. */
  isMadeByNode?: boolean;
  /** The intent that the paused state names. */
  pausedFor?: string | undefined;
  /** The identity that the call may have had before it paused, if that is another. */
  pausedAs?: readonly unknown[];
  /** Whether the user has denied the call. It is asked only if the call was submitted before. */
  readDenial?: (() => boolean) | undefined;
  /** Whether the user has denied the call, so that it may only learn its outcome. */
  isDenied?: boolean;
  signal?: AbortSignal | undefined;
}

/** How a tool call ended, unless it threw. */
export type Ending<Result> =
  /** The tool ran. `note` tells the model of a revision. */
  | { kind: "ran"; result: Result; note: string }
  /** An earlier run, or the gate itself, made the write. */
  | { kind: "recorded"; result: unknown; note: string; isReplay?: boolean }
  /** There is no result, and `note` says why. */
  | { kind: "stopped"; error: GateError; note: string };

export class GuardedTool {
  readonly hold: "pause" | "wait" | "tell";
  readonly name: string;
  readonly #gate: Gate;
  readonly #inputSchema: Schema | undefined;
  readonly #options: CallOptions<object, unknown>;

  constructor(gate: Gate, name: string, schema: unknown, target: string | ToolOptions<never>) {
    const { hold = "pause", ...options } =
      typeof target === "string" ? { resource: target } : target;
    refuseUnknownOptions(options, TOOL_OPTIONS, "a guarded tool");
    if (!["pause", "wait", "tell", "wait_or_tell"].includes(hold)) {
      throw new Misconfigured('hold must be "pause", "wait", "tell" or "wait_or_tell"');
    }
    this.hold = hold === "wait_or_tell" ? "wait" : hold;
    this.name = name;
    this.#gate = gate;
    this.#inputSchema = isSchema(schema) ? schema : undefined;
    this.#options = {
      ...(options as CallOptions<object, unknown>),
      action: options.action ?? name,
      schema: options.schema ?? this.#inputSchema,
    };
    checkCallOptions(this.#options);
    checkKeyLifetime(this.#options);
    refuseMissingScope(gate, this.#options);
  }

  /** Submits without claiming, and returns the id of the intent if the run has to pause for it. */
  async pausesFor(invocation: Invocation): Promise<string | undefined> {
    if (this.hold !== "pause") return undefined;
    try {
      const intent = await this.#inFirstForm(invocation, "throw", (call) =>
        check(this.#gate, call),
      );
      return intent.awaitsApproval && !intent.awaitsPreview ? intent.id : undefined;
    } catch (error) {
      if (!(error instanceof GateError) || stopsTheRun(error)) throw error;
      // `run` meets the same error, and tells the model.
      return undefined;
    }
  }

  /** Whether the intent that the paused state names is that of this call. */
  async hasPausedFor(invocation: Invocation): Promise<boolean> {
    const call = this.#calls(invocation, "throw")(invocation.args as object);
    return (await findPaused(this.#gate, call)) !== undefined;
  }

  withdraw(intentId: string, reason: string): Promise<void> {
    return withdraw(this.#gate, intentId, reason);
  }

  /** `record` makes what the gate keeps of the tool's result. */
  async run<Result>(
    invocation: Invocation,
    invoke: (args: never) => Result | Promise<Result>,
    { waits = this.hold === "wait", record = (result: Result): unknown => result } = {},
  ): Promise<Ending<Result>> {
    const ran: Result[] = [];
    let hasStarted = false;
    const perform = async (args: object) => {
      if (invocation.isDenied) throw new NotDone(DENIED);
      hasStarted = true;
      ran.push(await invoke(args as never));
      return ran[0];
    };
    try {
      // The model sees only the JSON of a result, so that is what a replay has to give.
      const asJson = (result: unknown): unknown =>
        JSON.parse(JSON.stringify(record(result as Result) ?? null));
      const { value, forModel, isReplay, revised } = await this.#inFirstForm(
        invocation,
        waits ? "wait" : "throw",
        (call) => run(this.#gate, call, { perform, record: asJson }),
        () => hasStarted,
      );
      // A replay leaves JSON as it is, because programs read it too.
      const note = isReplay && revised === undefined && !isProse(value) ? "" : forModel;
      return ran.length > 0
        ? { kind: "ran", result: value as Result, note }
        : { kind: "recorded", result: value, note, isReplay };
    } catch (error) {
      if (!(error instanceof GateError)) throw error;
      if (error instanceof InDoubt || stopsTheRun(error)) {
        this.#gate.transport.logger.warn(error.message);
      }
      if (error instanceof AlreadyDone) {
        return { kind: "recorded", result: error.forModel, note: "" };
      }
      if (!stopsTheRun(error)) return { kind: "stopped", error, note: error.forModel };
      // Frameworks show the message of a tool's error to the model.
      error.message = error.forModel;
      throw error;
    }
  }

  /** Passes the call to `submit` with the generated defaults that it had the first time. */
  async #inFirstForm<T>(
    invocation: Invocation,
    hold: "wait" | "throw",
    submit: (call: Call) => Promise<T>,
    hasStarted = () => false,
  ): Promise<T> {
    const { args, sent, keepsArgs = false, isTold = this.hold === "tell" } = invocation;
    const callWith = this.#calls(invocation, hold);
    const call = callWith(args as object);
    if (sent === undefined || same(sent, call.args)) return submit(call);

    // A constant default is part of what the model asked for, so it tells two calls apart.
    const search = { call, callWith, paths: () => generatedPaths(this.#inputSchema, sent, args) };
    const defaults = defaultedPaths(sent, args);
    let repeated: Call | undefined;
    if (defaults.length > 0 && !call.hasOwnKey && this.#options.join !== false) {
      // A model's repeat has another call id, and joins an open intent only with an equal payload.
      for (const phase of isTold ? REPEATED_AFTER_TELL : REPEATED) {
        repeated ??= (await earlierForms(this.#gate, search, phase).next()).value ?? undefined;
      }
    }

    // A key that is made from the model's input names this very call, whatever its defaults were.
    const isKeyedByInput = !call.hasOwnKey && !keepsArgs;
    const paths = isKeyedByInput ? () => defaults : search.paths;
    const others = earlierForms(this.#gate, { ...search, paths });
    for (let form = repeated ?? call; ;) {
      try {
        return await submit(form);
      } catch (error) {
        if (!(error instanceof KeyReused) || hasStarted()) throw error;
        // The gate accepts only the form that the key was first used with.
        const next = await others.next();
        if (next.done) {
          throw isKeyedByInput ? new Misconfigured(NOT_REPRODUCED, { cause: error }) : error;
        }
        form = next.value;
      }
    }
  }

  #calls(invocation: Invocation, hold: "wait" | "throw"): (args: object) => Call {
    const { args, sent, keepsArgs, conversation, identity, signal, pausedFor } = invocation;
    const input = sent === undefined || keepsArgs ? encode(args, "arguments") : sent;
    // With the input in its id, a call never gets the result of another that had the same id.
    const idOf = (parts: readonly unknown[] | undefined) => parts && digest([parts, input]);
    // A denied call must not submit again if an equal call has used its intent.
    const join = invocation.isDenied ? true : this.#options.join;
    const origin = {
      conversation,
      run: invocation.run,
      callId: idOf(identity),
      isMadeByNode: invocation.isMadeByNode,
      pausedFor,
      pausedAs: idOf(invocation.pausedAs),
      readDenial: invocation.readDenial,
    };
    return (form) => new Call({ ...this.#options, hold, signal, join }, form, origin);
  }
}

/** The id of a conversation, or a function that reads it from the framework's context. */
export type Conversation<Context> = string | ((context: Context) => string);

export function readConversation<Context>(option: Conversation<Context>, context: Context): string {
  const id = typeof option === "function" ? option(context) : option;
  if (typeof id === "string" && id !== "") return id;
  throw new Misconfigured(
    "conversation must be an id that is unique to the conversation, so that no other " +
      "conversation can use its approvals",
  );
}

/** An approval that has already been given stays, for the resumed run to use. */
export async function withdrawIfHeld(gate: Gate, intentId: string): Promise<void> {
  if ((await gate.intent(intentId)).phase === "held") await withdraw(gate, intentId, LEFT_BEHIND);
}

export function isUnique(callId: string, toolName: string): boolean {
  return RANDOM_ID.test(callId.replace(toolName, ""));
}

export function isHeld<Result>(ending: Ending<Result>): ending is Ending<Result> & { error: Held } {
  return ending.kind === "stopped" && ending.error instanceof Held;
}

/** False while the gate reads the target. A pause would offer to deny what it may then write. */
export function awaitsPeople({ reasons }: Held): boolean {
  return reasons.every(({ rule }) => rule !== PREVIEW_PENDING);
}

/** Runs a streaming tool to its end, so that all of its work happens under the claim. */
export async function drain(output: unknown, keep: "last item" | "return value"): Promise<unknown> {
  const isStream = typeof output === "object" && output !== null && Symbol.asyncIterator in output;
  if (!isStream || (keep === "return value" && !types.isGeneratorObject(output))) return output;
  const items = (output as AsyncIterable<unknown, unknown>)[Symbol.asyncIterator]();
  for (let last: unknown; ;) {
    const { done, value } = await items.next();
    if (done) return keep === "last item" ? last : value;
    last = value;
  }
}

/** Whether the error is the application's matter, and not the model's. */
function stopsTheRun(error: GateError): boolean {
  if (error instanceof Refused) return !ABOUT_THE_CALL.includes(error.status);
  return error instanceof Unavailable || error instanceof Misconfigured;
}

function isProse(result: unknown): boolean {
  if (typeof result !== "string") return false;
  try {
    JSON.parse(result);
    return false;
  } catch {
    return true;
  }
}
