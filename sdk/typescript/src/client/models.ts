// Intents, orders and simulations. `raw` always has the gate's whole answer.

import { adviseDuringPreview, adviseOfGatesWrite, nameObstacle } from "../advice.js";
import * as errors from "../errors.js";
import { isPlainObject, type Json } from "../json.js";
import type * as wire from "../wire/index.js";
import { type Body, identifier, Malformed, member } from "./answers.js";

/** What an intent in doubt waits for if only a reviewer can end that. */
const RESOLUTION = "resolution";

export const OPEN_PHASES = ["held", "allowed", "claimed", "in_doubt"] as const;
const ENDED_PHASES = [
  "succeeded",
  "failed",
  "blocked",
  "rejected",
  "cancelled",
  "expired",
] as const;
const PHASES: readonly string[] = [...OPEN_PHASES, ...ENDED_PHASES];
/** These rules say why an intent was judged again, and nothing about the call. */
const JUDGED_AGAIN = ["lookups_changed", "destination_changed"];

export type Phase = (typeof OPEN_PHASES)[number] | (typeof ENDED_PHASES)[number];

/** Lists and the answer to a submit have only some members of an intent. */
export type RawIntent = Partial<wire.Intent & Omit<wire.SubmitAnswer, keyof wire.Intent>>;

/** What the answer with an intent has said besides. */
export interface Source {
  /** The log index at which the intent was read. */
  index?: number | undefined;
  /** Its last order. */
  order?: wire.Order | undefined;
}

type ErrorKind = new (detail: string, details: errors.ErrorDetails) => errors.GateError;

/** A write that was asked for, in the phase that it had when the gate answered. */
export class Intent {
  readonly id: string;
  readonly phase: Phase;
  /** Where people see and decide it. */
  readonly url: string;
  readonly revision: number;
  readonly approvalDigest: string | undefined;
  readonly reasons: readonly wire.Reason[];
  readonly raw: RawIntent;
  readonly #source: Source;

  /** @internal */
  constructor(body: unknown, endpoint: string, source: Source = {}) {
    const phase = member(body, "phase", "string");
    if (!PHASES.includes(phase)) throw new Malformed("the answer has an unknown `phase`");
    this.raw = body as RawIntent;
    this.id = identifier(body, ["intentId", "intent_id"].find((name) => name in this.raw) ?? "id");
    this.phase = phase as Phase;
    this.url = intentUrl(endpoint, this.id);
    this.revision = member(body, "revision", "number");
    this.approvalDigest = this.raw.approval_digest ?? undefined;
    this.reasons = readReasons(body as Body);
    this.#source = source;
  }

  /** @internal */
  get source(): Source {
    return this.#source;
  }

  /** The current payload. Answers of `submit` and `intents` may lack it: use `intent`. */
  get payload(): Json | undefined {
    return this.raw.payload as Json | undefined;
  }

  /** Whether it is held and may be approved. It stays held even if a rule blocks it now. */
  get awaitsApproval(): boolean {
    return this.phase === "held" && this.reasons.every(({ outcome }) => outcome !== "block");
  }

  /** Whether it is held while the gate reads its target. Policy then judges it again. */
  get awaitsPreview(): boolean {
    if (this.waitingFor) return this.awaitsApproval && this.waitingFor.cause === "preview";
    return this.awaitsApproval && this.reasons.some(({ rule }) => rule === errors.PREVIEW_PENDING);
  }

  /** What has to happen next, with its `kind` and a `message`. Only `intent` always has it. */
  get waitingFor(): wire.Intent["waiting_for"] {
    return this.raw.waiting_for;
  }

  /** Whether the gate carries it out by itself. Answers of `submit` and `intents` omit it. */
  get runsOnApproval(): boolean {
    return this.raw.runs_on_approval === true;
  }

  /** @internal Whether policy has held it, so that it runs only if people approve. */
  get wasHeld(): boolean {
    return this.reasons.some(({ outcome }) => outcome === "hold");
  }

  /** What a guarded call throws in this phase, unless it is allowed, claimed or succeeded. */
  error(): errors.GateError | undefined {
    const { block_reason, changes_requested, effect } = this.raw;
    const reason = block_reason ?? "";
    switch (this.phase) {
      case "held":
      case "blocked":
        return this.awaitsApproval
          ? this.explain(errors.Held, whyHeld(this) || reason)
          : this.explain(errors.Blocked, whyBlocked(this.reasons) || reason);
      case "rejected":
        return this.explain(changes_requested ? errors.ChangesRequested : errors.Rejected, reason);
      case "cancelled":
        return this.explain(errors.Cancelled, reason);
      case "expired":
        return this.explain(errors.Expired, reason);
      case "failed":
        return this.explain(effect === "none" ? errors.NotDone : errors.InDoubt, reason);
      case "in_doubt":
        return this.explain(errors.InDoubt, reason);
      default:
        return undefined;
    }
  }

  /** @internal An error of this kind that points to the intent. */
  explain(Kind: ErrorKind, detail: string, options?: ErrorOptions): errors.GateError {
    const error = new Kind(detail, {
      ...options,
      intentId: this.id,
      url: this.url,
      reasons: this.reasons,
    });
    this.#advise(error);
    return error;
  }

  /** @internal Makes the error of a request about it say whether the gate may still write. */
  rethrow(error: unknown): never {
    const isOfRequest = error instanceof errors.Refused || error instanceof errors.Unavailable;
    // An error that names its intent was made from a newer reading, except for a freeze.
    const isNew = (isOfRequest && !error.intentId) || error instanceof errors.Frozen;
    if (isNew && (this.awaitsPreview || this.runsOnApproval)) {
      error.pointTo(this);
      this.#advise(error);
    }
    throw error;
  }

  #advise(error: errors.GateError): void {
    if (this.waitingFor && !this.awaitsPreview) nameObstacle(error, this.waitingFor);
    if (this.awaitsPreview) adviseDuringPreview(error, this.runsOnApproval);
    else if (this.runsOnApproval && ["held", "allowed", "claimed"].includes(this.phase)) {
      adviseOfGatesWrite(error);
    } else if (this.phase === "in_doubt" && (this.waitingFor?.kind ?? RESOLUTION) !== RESOLUTION) {
      // The gate will retry or resume the write.
      adviseOfGatesWrite(error);
    }
  }
}

/** A claimed intent: the permission to write `payload` once. */
export class Order {
  readonly id: string;
  readonly intentId: string;
  readonly resource: string;
  /** If it is `gate`, the gate makes the write itself: do not write. */
  readonly runBy: "caller" | "gate";
  /** Increases with each order, so that a target can refuse an outdated attempt. */
  readonly fence: number;
  readonly payload: Json;
  /** Without the token, so that the order can be logged. */
  readonly raw: Omit<wire.ClaimedOrder, "execution_token">;
  readonly #token: string | undefined;

  /** @internal */
  constructor(body: unknown, intentId?: string) {
    const runBy = member(body, "run_by", "string");
    if ((runBy !== "caller" && runBy !== "gate") || !isPlainObject(body) || !("payload" in body)) {
      throw new Malformed("the answer is no execution order");
    }
    const { execution_token, ...raw } = body;
    this.id = identifier(body, "execution_id");
    this.intentId = identifier(body, "intent_id", intentId);
    this.resource = member(body, "resource", "string");
    this.runBy = runBy;
    this.fence = member(body, "fence", "number");
    this.payload = body.payload as Json;
    this.raw = raw as Order["raw"];
    this.#token = execution_token ? identifier(body, "execution_token") : undefined;
  }

  /** Authenticates the order's heartbeats and its report. */
  get token(): string | undefined {
    return this.#token;
  }
}

/** What policy would decide. Deduplication windows and rate limits are not consulted. */
export interface Simulation {
  /** `allow`, `hold` or `block`. */
  outcome: string;
  reasons: readonly wire.Reason[];
  raw: wire.Simulation;
}

export function readSimulation(body: Body): Simulation {
  const outcome = member(body, "outcome", "string");
  return { outcome, reasons: readReasons(body), raw: body as wire.Simulation };
}

/** The query with which a node answers by itself once it has applied this log index, if any. */
export function asOf(index: number | undefined): { consistency?: string; min_index?: number } {
  return index === undefined ? {} : { consistency: "stale", min_index: index };
}

export function readExecution(body: unknown, id: string | undefined): wire.Order {
  identifier(body, "execution_id", id);
  return body as wire.Order;
}

export function intentUrl(endpoint: string, intentId: string): string {
  return `${endpoint}/#/intent/${intentId}`;
}

function readReasons(body: Body): wire.Reason[] {
  const reasons = "reasons" in body ? member(body, "reasons", "array") : [];
  for (const reason of reasons) {
    for (const name of ["rule", "outcome", "message"]) member(reason, name, "string");
  }
  return reasons as wire.Reason[];
}

function whyHeld({ reasons, raw: { rejected_before: before } }: Intent): string {
  // It says only once that nobody can approve, however many rules cannot be checked.
  const repeated = reasons.filter(({ rule }) => rule === errors.BLOCK_UNCHECKED).slice(1);
  const holds = messages(reasons.filter((r) => r.outcome === "hold" && !repeated.includes(r)));
  if (!before) return holds;
  // A caller that was not waiting learns only here what a reviewer said of an equal call.
  const verb = before.changes_requested ? "requested changes to" : "rejected";
  const reason = before.reason ? `: ${before.reason}` : "";
  return `${holds} (A reviewer ${verb} an equal call, ${before.intent}${reason})`;
}

/** Includes the rules that hold, so that a model can correct everything in one attempt. */
function whyBlocked(reasons: readonly wire.Reason[]): string {
  const blocks = messages(reasons.filter(({ outcome }) => outcome === "block"));
  // What one rule blocks, such as a missing order, often makes the expressions of others fail.
  const evaluated = reasons.filter((reason) => !reason.evaluation_failed);
  const holds = messages(
    evaluated.filter(({ outcome, rule }) => outcome === "hold" && !JUDGED_AGAIN.includes(rule)),
  );
  if (!blocks || !holds) return blocks;
  return `${blocks.replace(/\.+$/, "")}. Other rules would hold it for approval: ${holds}`;
}

/** Each message once, and shortened by itself so that a long one does not hide the others. */
function messages(reasons: readonly wire.Reason[]): string {
  let joined = "";
  for (const message of new Set(reasons.map((reason) => reason.message))) {
    if (joined) joined += /[.!?]$/.test(joined) ? " " : "; ";
    joined += errors.oneLine(message);
  }
  return joined;
}
