// One call that needs the gate's permission: its options, and the request that is made from them.

import { createHmac } from "node:crypto";
import {
  checkKeyLifetime,
  INTENT_OPTIONS,
  intentBody,
  type IntentOptions,
} from "../client/bodies.js";
import { checkMs } from "../client/settings.js";
import { type Context, withSurrounding } from "../context.js";
import { Misconfigured, Unencodable } from "../errors.js";
import { encode, isPlainObject, type Json, snapshot } from "../json.js";
import { type OptionNames, refuseUnknownOptions } from "../options.js";
import { currentRun } from "../runs.js";
import type { Abortable } from "../waiting.js";
import type { SubmitRequest } from "../wire/index.js";
import { checkFailureOptions, FAILURE_OPTIONS, type FailureOptions } from "./failures.js";
import { isInsideWrite } from "./nesting.js";
import { isSchema, type Schema } from "./revision.js";
import { graphConfig, resumableTask, type Task } from "./steps.js";
import { checkUndo, type Undo } from "./undo.js";

/** The member of an intent's metadata that tells calls with equal payloads apart. */
export const MEMBER = "quorum_gate";

/** An option's value, or a function that makes it from the call's arguments. */
export type FromArguments<Args, T> = T | ((args: Args) => T | undefined);

export interface CallOptions<Args, Result>
  extends Omit<IntentOptions, "context">, FailureOptions<Result>, Abortable {
  /** What is written to, as policies name it. */
  resource: string;
  /**
   * Identifies the call across retries and restarts. A repeat gets the first call's outcome. If a
   * function returns undefined, the call has no key.
   */
  key?: FromArguments<Args, string>;
  /** How long the key lasts after the call has ended: `30d` by default, and at most `90d`. */
  keyLifetime?: string;
  /**
   * What decides where the write goes apart from the arguments, such as a tenant or a region. Calls
   * with different scopes are unrelated. The gate gets only a keyed hash of it. An empty string
   * says that the place is always the same.
   */
  scope?: string | ((args: Args) => string);
  /** Why the call is made. A list names arguments that are sent as context, not in the payload. */
  context?: FromArguments<Args, Context> | readonly (keyof Args & string)[];
  /** Whether a held call waits for the decision, which is the default, or throws `Held`. */
  hold?: "wait" | "throw";
  /** How long to wait for reviewers or for another caller's write. The default is no limit. */
  timeoutMs?: number;
  /**
   * By default, a call without a key uses the approval of an equal call but never its result. With
   * true it shares the result too. With false it ignores equal calls.
   */
  join?: boolean;
  /**
   * Whether a call that a LangGraph node repeats returns its recorded result even if a later write
   * may have reversed it.
   */
  replay?: boolean;
  /** Whether the gate stores the result. If not, a repeat throws `AlreadyDone`. */
  keepResult?: boolean;
  /**
   * Whether the function gets copies of your objects. By default it does if people have approved
   * the call. It always gets a copy of an object that no longer has the allowed values.
   */
  copyArguments?: boolean;
  /** How long after a crash the write is in doubt, from 5 to 900 seconds. The default is 30. */
  leaseMs?: number;
  /** Checks a reviewer's revision. Without it, a revision must keep the shape of the arguments. */
  schema?: Schema;
  /** Reads and restores the state that the function changes. See `rollbacksOf`. */
  undo?: Undo<Args>;
}

export const CALL_OPTIONS: OptionNames<CallOptions<never, never>> = {
  ...INTENT_OPTIONS,
  ...FAILURE_OPTIONS,
  resource: true,
  key: true,
  keyLifetime: true,
  scope: true,
  hold: true,
  timeoutMs: true,
  join: true,
  replay: true,
  keepResult: true,
  copyArguments: true,
  leaseMs: true,
  schema: true,
  undo: true,
  signal: true,
};

/** What an adapter knows about a call. */
export interface ToolOrigin {
  conversation: string;
  /** The name of the conversation for people, if it is another. */
  run?: string | undefined;
  /** Tells the call from others in the conversation, and survives a resume. */
  callId: string | undefined;
  /** Whether a node's own code makes the call, and not a model. */
  isMadeByNode?: boolean | undefined;
  /** The intent that the paused state names. */
  pausedFor?: string | undefined;
  /** The id that the call may have had before it paused, if that is another. */
  pausedAs?: string | undefined;
  /** Whether the user has denied the call. It is asked only if the call was submitted before. */
  readDenial?: (() => boolean) | undefined;
}

/** The parts of a call that do not depend on the types of its function. */
export type AnyCall = Omit<Call, "options"> & {
  readonly options: Omit<CallOptions<never, never>, "key" | "scope" | "context">;
};

/** Everything is copied when the call is made, so later changes do not affect what is submitted. */
export class Call<Args extends object = object, Result = unknown> {
  readonly options: CallOptions<Args, Result>;
  readonly args: Args;
  /** The arguments that are sent as context. */
  readonly labels: Record<string, unknown>;
  readonly leaseMs: number;
  readonly deadline: number;
  readonly isToolCall: boolean;
  readonly run: string | undefined;
  /** The LangGraph task that makes the call, if it can be resumed. */
  readonly task: Task | undefined = resumableTask();
  /** Earlier calls under its key, whose function changed their arguments into these. */
  earlierForms: readonly AnyCall[] = [];
  /** The intent that `Gate.resume` continues, so that the call submits nothing. */
  resumes: string | undefined;
  /** Whether the call has no function, so that only a destination can make its write. */
  isForGate = false;
  /** Names a call without a key across the resumes of a graph. */
  step: string | undefined;
  readonly #body: SubmitRequest & { payload: Json };
  readonly #key: string | undefined;
  readonly #scope: string | undefined;
  readonly #origin: ToolOrigin | undefined;
  #unscoped: AnyCall | undefined;

  constructor(options: CallOptions<Args, Result>, args: Args, origin?: ToolOrigin) {
    checkCallOptions(options);
    if (!isPlainObject(args)) {
      throw new Unencodable("the arguments must be one plain object, such as { orderId }");
    }
    this.options = options;
    this.args = snapshot(args, "arguments");
    this.leaseMs = options.leaseMs ?? 30_000;
    this.deadline = performance.now() + (options.timeoutMs ?? Infinity);
    this.isToolCall = origin !== undefined;
    this.#origin = origin;
    this.run = currentRun(origin?.run ?? origin?.conversation ?? graphConfig()?.thread_id);
    this.#key = this.#readText("key");
    this.#scope = this.#readText("scope");
    checkKeyLifetime(options);
    const { context: source, resource } = options;
    const names: readonly string[] = Array.isArray(source) ? source : [];
    const members = Object.entries(this.args);
    this.labels = Object.fromEntries(members.filter(([name]) => names.includes(name)));
    const payload = Object.fromEntries(members.filter(([name]) => !names.includes(name)));
    const own = Array.isArray(source) ? this.labels : this.#read("context");
    this.#body = intentBody(resource, payload, {
      ...options,
      context: withSurrounding(own as Context),
    });
    // If it joined the write that it is part of, a call would wait for itself.
    if (options.join !== false && !isInsideWrite(resource)) this.#body.join = true;
  }

  get payload(): Json {
    return this.#body.payload;
  }

  get context(): Context | undefined {
    return this.#body.context;
  }

  get hasOwnKey(): boolean {
    return this.#key !== undefined;
  }

  /** A key function may have given this call no key. */
  get keyLifetime(): string | undefined {
    return this.hasOwnKey ? this.options.keyLifetime : undefined;
  }

  /** What the call asks of the gate, apart from its arguments and its name. */
  get terms(): Record<string, unknown> {
    const { resource, trigger, policy, metadata, record_count } = this.#body;
    const { on_behalf_of, on_behalf_of_verified } = this.#body;
    return {
      ...{ resource, trigger, policy, metadata, record_count, on_behalf_of, on_behalf_of_verified },
      ...{ key: this.#key, keyLifetime: this.keyLifetime, scope: this.#scope },
    };
  }

  /** Whether a node's own code makes the call, so that only its position identifies it. */
  get isStep(): boolean {
    return !this.hasOwnKey && (this.step !== undefined || this.#origin?.isMadeByNode === true);
  }

  /** The id of an adapter's invocation or of a step, unless the call has a key of its own. */
  get callId(): string | undefined {
    return this.hasOwnKey ? undefined : (this.#origin?.callId ?? this.step);
  }

  /** Whether the gate joins it by a digest of its scope or conversation. */
  get joinsByDigest(): boolean {
    return this.#body.join === true && Boolean(this.#scope ?? this.#origin?.conversation);
  }

  /** Whether its run says all that the digest of its conversation and scope would. */
  get isIdentifiedByRun(): boolean {
    return this.#scope === undefined && this.run === this.#origin?.conversation;
  }

  /** The same call as it would be without its scope, if it has one. */
  get unscoped(): AnyCall | undefined {
    if (this.#scope === undefined) return undefined;
    if (this.#unscoped) return this.#unscoped;
    // The program's functions are not called again.
    const { context } = this.options;
    const options = {
      ...this.options,
      ...{ scope: "", key: this.#key, keyLifetime: this.keyLifetime },
      context: typeof context === "function" ? this.context : context,
    };
    return (this.#unscoped = new Call(options, this.args, this.#origin));
  }

  get pausedFor(): string | undefined {
    return this.#origin?.pausedFor;
  }

  get pausedAs(): string | undefined {
    return this.hasOwnKey ? undefined : this.#origin?.pausedAs;
  }

  /** The payload that the call would have with these arguments. */
  payloadOf(args: object): Json {
    const members = Object.entries(args).filter(([name]) => !Object.hasOwn(this.labels, name));
    return encode(Object.fromEntries(members), "payload");
  }

  readDenial(): boolean {
    return this.#origin?.readDenial?.() ?? false;
  }

  /** Whether the scope has changed since the call was made, or can no longer be read. */
  hasMoved(): boolean {
    try {
      return this.#readText("scope") !== this.#scope;
    } catch {
      return true;
    }
  }

  /** The body of the submit, and the text that its `Idempotency-Key` is made from, if any. */
  request(apiKey: string, callId = this.callId): { body: SubmitRequest; key: string | undefined } {
    // Reviewers read metadata, and a scope may be secret.
    const seal = (...parts: unknown[]) =>
      createHmac("sha256", `origin ${apiKey}`)
        .update(JSON.stringify(parts))
        .digest("hex")
        .slice(0, 32);
    const { resource, trigger, action, metadata } = this.#body;
    // A call's own key applies across conversations.
    const origin = this.#key === undefined ? this.#origin : undefined;
    // The gate joins equal requests. A model's repeat has another call id, and must still join.
    const apart = [this.#scope, this.#key, origin?.conversation];
    const body = { ...this.#body };
    if (apart.some(Boolean)) body.metadata = { ...metadata, [MEMBER]: { origin: seal(...apart) } };
    const hasKey = this.#key !== undefined || callId !== undefined;
    return {
      body,
      key: hasKey ? seal(resource, trigger, action, ...apart, callId) : undefined,
    };
  }

  #readText(name: "key" | "scope"): string | undefined {
    if (name === "scope" && this.options.scope === "") return undefined;
    const text = this.#read(name);
    if (text === undefined && name === "scope" && this.options.scope !== undefined) {
      throw new Misconfigured(
        "the scope function returned undefined, so calls that write to different places would " +
          "count as the same. Return a string that is not empty",
      );
    }
    if (text === undefined || (typeof text === "string" && text !== "")) return text;
    throw new Misconfigured(`${name} must be a string that is not empty`);
  }

  #read(name: "key" | "scope" | "context"): unknown {
    const option = this.options[name];
    try {
      return typeof option === "function" ? option(snapshot(this.args, "arguments")) : option;
    } catch (cause) {
      throw new Misconfigured(`the ${name} function threw, so the call was not made`, { cause });
    }
  }
}

/** Guards and adapters also call this when they are created, to fail before the first write. */
export function checkCallOptions(options: Omit<CallOptions<never, never>, "context">): void {
  refuseUnknownOptions(options, CALL_OPTIONS, "a guarded call");
  const { resource, hold = "wait", timeoutMs, leaseMs, schema, copyArguments } = options;
  if (typeof resource !== "string" || !resource) {
    throw new Misconfigured('name a resource, as in { resource: "crm.contacts" }');
  }
  if (!["wait", "throw"].includes(hold)) throw new Misconfigured(`hold cannot be "${hold}" here`);
  if (timeoutMs !== undefined) checkMs("timeoutMs", timeoutMs);
  if (leaseMs !== undefined) checkMs("leaseMs", leaseMs, 5_000, 900_000);
  if (schema !== undefined && !isSchema(schema)) {
    throw new Misconfigured("schema must be a Standard Schema, such as one of Zod");
  }
  if (copyArguments !== undefined && typeof copyArguments !== "boolean") {
    throw new Misconfigured("copyArguments must be true or false");
  }
  checkFailureOptions(options);
  checkUndo(options);
}

/** JavaScript cannot tell a closure from other functions, so every call has to state its scope. */
export function refuseMissingScope(
  { requiresScope }: { requiresScope: boolean },
  { resource, scope }: { resource: string; scope?: unknown },
): void {
  if (!requiresScope || scope !== undefined) return;
  throw new Misconfigured(
    `a call to ${resource} has no scope. Set scope to what decides where it writes, such as a ` +
      'tenant, or to "" if that is always the same place. If the program has one tenant, you can ' +
      "create its Gate with requireScope: false instead",
  );
}
