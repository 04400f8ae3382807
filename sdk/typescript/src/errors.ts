// Why a call did not end with a result. Every error says what happened and what to do next.

import type { Reason } from "./wire/index.js";

const DETAIL_CHARS_MAX = 1_000;
/** For the messages of many rules, each of which is within the limit above. */
export const MESSAGES_CHARS_MAX = 32_000;

/** Makes foreign text safe for terminals, logs and prompts: printable, and of bounded length. */
export function oneLine(text: string, charsMax = DETAIL_CHARS_MAX): string {
  const shown = text.slice(0, charsMax).replace(/[\p{C}\p{Z}]/gu, " ");
  return text.length > charsMax ? `${shown}...` : shown;
}

/** The name of an error's class. Unlike its message, this cannot contain a URL or a password. */
export function classOf(error: unknown): string {
  const name = error instanceof Error ? error.constructor.name : "";
  return /^[\w$]{1,100}$/.test(name) ? name : "Error";
}

/** What is known of a write for which the gate names this rollback. */
export function undoneBy(rollback: string): string {
  return `${rollback} has undone some or all of it, or may have`;
}

/** The rule of a reason for which nobody can approve an intent. */
export const BLOCK_UNCHECKED = "block_unchecked";

/** The rule of a reason that holds an intent only until the gate has read its target. */
export const PREVIEW_PENDING = "preview_pending";

const NEXT_IF_UNCHECKED =
  "Nothing was written. If the arguments are the cause, make a new call with corrected ones. " +
  "Otherwise, report it, and repeat the call once the rule or its look-up works. Do not work " +
  "around the rule.";

export interface ErrorDetails extends ErrorOptions {
  intentId?: string;
  url?: string;
  reasons?: readonly Reason[];
}

interface Wording {
  name: string;
  what: string;
  next: string;
  nextForModel: string;
  detailCharsMax: number;
}

/** The base of all errors. `message` is for people, and `forModel` is for a language model. */
export class GateError extends Error {
  protected static readonly wording: Wording = {
    name: "GateError",
    what: "The call failed",
    next: "",
    nextForModel: "Nothing was written. Do not repeat this call; tell the user.",
    detailCharsMax: DETAIL_CHARS_MAX,
  };

  /** How the wording differs if a blocking rule cannot be checked. */
  protected static readonly ifUnchecked: Partial<Wording> = {};

  /** The cause, as the gate, a reviewer or the function gave it. */
  readonly detail: string;
  /** The rules that applied. */
  readonly reasons: readonly Reason[];
  intentId: string | undefined;
  /** The intent on the review page. */
  url: string | undefined;
  #wording: Wording;

  constructor(detail = "", details: ErrorDetails = {}) {
    const isUnchecked = details.reasons?.some(({ rule }) => rule === BLOCK_UNCHECKED);
    const wording = { ...new.target.wording, ...(isUnchecked ? new.target.ifUnchecked : {}) };
    super(messageOf(wording, detail, details), details);
    this.#wording = wording;
    this.name = wording.name;
    this.detail = detail;
    this.reasons = details.reasons ?? [];
    this.intentId = details.intentId;
    this.url = details.url;
  }

  /** What happened and why, in one sentence. */
  get summary(): string {
    return summaryOf(this.#wording, this.detail, this.intentId);
  }

  /** The outcome as a tool's result: whether anything was written, and what to do now. */
  get forModel(): string {
    // Addresses of nodes are of no use to a model.
    const detail = this instanceof Unavailable ? "" : this.detail;
    return `${summaryOf(this.#wording, detail, this.intentId)} ${this.#wording.nextForModel}`;
  }

  /** @internal */
  addForModel(note: string): void {
    this.#wording = { ...this.#wording, nextForModel: `${this.#wording.nextForModel} ${note}` };
  }

  /** @internal */
  reword(wording: Partial<Wording>, detail = this.detail): void {
    Object.assign(this, { detail });
    this.#wording = { ...this.#wording, ...wording };
    const message = messageOf(this.#wording, this.detail, this);
    // The stack begins with the message, and is what an uncaught error prints.
    this.stack = this.stack?.replace(this.message, () => message);
    this.message = message;
  }

  /** @internal */
  pointTo(intent: { id: string; url: string }): void {
    this.intentId = intent.id;
    this.url = intent.url;
    this.reword({});
  }
}

/** @internal The refusal of a claim, and the `held_back`, while a look-up does not answer. */
export const LOOKUP_UNAVAILABLE = "lookup_unavailable";

/** People have to decide first, or the gate is still reading the target. The intent stays open. */
export class Held extends GateError {
  declare intentId: string;
  declare url: string;

  protected static override readonly wording: Wording = {
    name: "Held",
    what: "Held for a person's approval",
    next: "Nothing was written. Once it is approved, the same call carries it out.",
    nextForModel:
      "Nothing was written. Do not repeat this call while it waits, or work around it; tell the " +
      "user, and continue with other work. Once you learn that it is approved but not yet " +
      "carried out, make the same call again with the same arguments: that carries it out.",
    detailCharsMax: MESSAGES_CHARS_MAX,
  };

  protected static override readonly ifUnchecked: Partial<Wording> = {
    what: "Held because a rule cannot be checked",
    next: NEXT_IF_UNCHECKED,
    nextForModel: NEXT_IF_UNCHECKED,
  };
}

/** Policy forbids the write. */
export class Blocked extends GateError {
  declare intentId: string;
  declare url: string;

  protected static override readonly wording: Wording = {
    name: "Blocked",
    what: "Blocked by policy",
    next:
      "Nothing was written. Change the call, or have an admin change the rule. If the call has a " +
      "key and its intent is in phase blocked, the next call needs a new key.",
    nextForModel:
      "Nothing was written. Do not repeat this call unchanged or work around the rule; if the " +
      "reason says how to correct it, do that.",
    detailCharsMax: MESSAGES_CHARS_MAX,
  };
}

/** A reviewer refused the write. */
export class Rejected extends GateError {
  declare intentId: string;
  declare url: string;

  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "Rejected",
    what: "Rejected by a reviewer",
    next: "Nothing was written. If it is still wanted, make a new call with a new key.",
    nextForModel: "Nothing was written. Do not repeat this call or work around the decision.",
  };
}

/** A reviewer refused the write as it is. `detail` says what to change. */
export class ChangesRequested extends Rejected {
  protected static override readonly wording: Wording = {
    name: "ChangesRequested",
    what: "A reviewer requested changes",
    next: "Nothing was written. Make a new call with these changes and a new key.",
    nextForModel:
      "Nothing was written. Make a new call with these changes; do not repeat this one unchanged.",
    detailCharsMax: MESSAGES_CHARS_MAX,
  };
}

/** The intent was withdrawn, by its agent or a reviewer. */
export class Cancelled extends Rejected {
  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "Cancelled",
    what: "Cancelled",
  };
}

/** This very call succeeded earlier, but a rollback has undone it, or may have. */
export class Undone extends Rejected {
  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "Undone",
    what: "Rolled back after it was carried out",
    next: "It was not written again. If it is still wanted, check the target and use a new key.",
    nextForModel: "It was not written again. Do not repeat this call; tell the user.",
  };
}

/** The intent was not decided, or not started, in time. */
export class Expired extends GateError {
  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "Expired",
    what: "Expired before it was carried out",
    next: "Nothing was written. Call again with a new key, and perhaps a longer expiresIn.",
  };
}

/** Policy found the same action in its deduplication window. `intentId` is the first intent. */
export class Duplicate extends GateError {
  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "Duplicate",
    what: "Duplicate of an earlier call",
    next: "This call wrote nothing. Check whether the first one did what you want.",
    nextForModel: "Nothing was written this time. Do not repeat this call.",
  };
}

/** This very call succeeded earlier, but the gate has no result to return for it. */
export class AlreadyDone extends Duplicate {
  declare intentId: string;
  declare url: string;

  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "AlreadyDone",
    what: "Already carried out",
    next: "It was not written again. Treat it as done.",
    nextForModel: "It succeeded earlier and was not written again. Do not repeat this call.",
  };
}

/** The write is allowed, but a freeze stops it for now. */
export class Frozen extends GateError {
  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "Frozen",
    what: "Stopped by a freeze",
    next: "Nothing was written yet, and it stays allowed. Repeat the call after the freeze.",
    nextForModel: "Nothing was written yet. Do not repeat this call now; tell the user.",
  };
}

/** The write was started, and nobody knows how much of it happened. */
export class InDoubt extends GateError {
  protected static override readonly wording: Wording = {
    name: "InDoubt",
    what: "In doubt",
    next:
      "It may have been written. Check the target before you call again; if the intent is in " +
      "phase in_doubt, a reviewer records the outcome with `qgate intent resolve`.",
    nextForModel:
      "It may have been written. Do not repeat this call; tell the user that a person has to " +
      "check the outcome.",
    detailCharsMax: MESSAGES_CHARS_MAX,
  };
}

/**
 * The write failed and is known to have changed nothing.
 *
 * Throw it in a guarded function to say so. Any other error leaves the write in doubt, unless
 * `notDone` or `atomic` covers it.
 */
export class NotDone extends GateError {
  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "NotDone",
    what: "Not carried out",
    next: "Nothing was written. Remove the cause, then make a new call with a new key.",
    nextForModel: "Nothing was written. Call again only if you can remove the cause.",
  };
}

/** No node gave a usable answer in time. The gate may have received the request all the same. */
export class Unavailable extends GateError {
  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "Unavailable",
    what: "The gate is unavailable",
    next:
      "This process wrote nothing; a connector still may, if the request arrived. Check " +
      "QGATE_ENDPOINT and `qgate cluster status`, then repeat the call with the same key.",
    nextForModel: "The tool did not run. Do not work around the gate; tell the user.",
  };
}

/** A node answered, but cannot read the archived history that the request needs. */
export class ArchiveUnavailable extends Unavailable {
  protected static override readonly wording: Wording = {
    ...super.wording,
    what: "The gate cannot read its archive",
    next: "Ask an operator to check the node's log and its `archive` configuration.",
  };
}

/** The gate refused a request. */
export class Refused extends GateError {
  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "Refused",
    what: "The gate refused the request",
    next: "docs/errors/README.md says what to do for each code.",
  };

  /** The HTTP status. */
  status = 0;
  /** One of the gate's error codes, such as `forbidden`. */
  code = "";
  /** The whole answer. */
  body: Readonly<Record<string, unknown>> = {};
}

/** The key already names a call with other arguments or options. */
export class KeyReused extends Refused {
  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "KeyReused",
    what: "The key belongs to another call",
    next:
      "This call wrote nothing, and the first one stands. To retry it, repeat it unchanged, with " +
      "the same options, such as expiresIn and join. If the first intent is in phase blocked, " +
      "use another key.",
  };
}

/** An endpoint, the API key or an option is missing or invalid. */
export class Misconfigured extends GateError {
  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "Misconfigured",
    what: "Invalid configuration",
  };
}

/** A value cannot be sent to the gate as JSON. */
export class Unencodable extends GateError {
  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "Unencodable",
    what: "Cannot be sent to the gate",
    next: "Nothing was written. Pass plain data, and keep clients and secrets in a closure.",
  };
}

/** A webhook is forged, changed, too old, or signed with another secret. */
export class InvalidSignature extends GateError {
  protected static override readonly wording: Wording = {
    ...super.wording,
    name: "InvalidSignature",
    what: "The webhook's signature is invalid",
    next: "Answer 401 and ignore it. If it is genuine, check the secret and this machine's clock.",
  };
}

function messageOf(wording: Wording, detail: string, { intentId, url }: ErrorDetails): string {
  const parts = [summaryOf(wording, detail, intentId), wording.next, url && `See ${url}`];
  return parts.filter(Boolean).join(" ");
}

function summaryOf(wording: Wording, detail: string, intentId: string | undefined): string {
  const intent = intentId ? ` (${intentId})` : "";
  const cause = detail ? `: ${oneLine(detail, wording.detailCharsMax).replace(/\.+$/, "")}` : "";
  return `${wording.what}${intent}${cause}.`;
}
