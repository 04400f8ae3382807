// The gate's side of one call: submit, wait and claim.
//
// Invariant: `begin` gives a lease only for an order that this attempt's own claim created, or that
// an aborted attempt left unused. Whoever else finds the intent claimed waits for its outcome.

import { firstText } from "../client/answers.js";
import type { Client } from "../client/client.js";
import type { Intent, Order } from "../client/models.js";
import type { Report } from "../client/options.js";
import {
  AlreadyDone,
  Cancelled,
  GateError,
  InDoubt,
  LOOKUP_UNAVAILABLE,
  NotDone,
  oneLine,
  Refused,
  Unavailable,
  Undone,
  undoneBy,
} from "../errors.js";
import { isPlainObject, same } from "../json.js";
import { inRun } from "../runs.js";
import { abortable } from "../waiting.js";
import type { AnyCall } from "./call.js";
import {
  isUnderWay,
  isUnstarted,
  lacksDestination,
  missingDestination,
  NO_DESTINATION,
  orderOf,
  waitAfterSubmit,
} from "./gate-writes.js";
import { ARGUMENTS_CHANGED, declaredFailure, Lease, reportOfError } from "./lease.js";
import type { Memory } from "./memory.js";
import { revisionNote } from "./outcome.js";
import { belongsToAnother, signature, WRITER } from "./ownership.js";
import { patience, previewed } from "./previews.js";
import { noteSubmit, refuseIfReversed } from "./reversals.js";
import { ABANDONED, DENIED } from "./send.js";
import { submitAndClaim, wasAbandoned } from "./submit.js";
import { keepClaim, takeClaim } from "./unused.js";

/** A claim is refused and tried again only if policy changes at that moment. */
const CLAIMS_MAX = 8;
/** Refusals of a claim after which the intent may be allowed again. */
const JUDGED_AGAIN = ["policy_changed", "not_allowed"];
/** The feed of changes does not announce that a look-up answers again. */
const LOOKUP_POLL_MS = 2_000;
/**
 * If a destination is safe to repeat, the gate pauses for 1, 5, 30 and 120 seconds before its
 * further attempts. These are the waits for them.
 */
const RETRY_MS = [3_000, 10_000, 35_000, 125_000];

/** The result of a write that somebody else carried out. */
export interface Recorded {
  value: unknown;
  isReplay: boolean;
}

/** Undefined means that the intent ended without a write of this call, which submits again. */
type Progress = Promise<Lease | Recorded | undefined>;

export class Attempt {
  /** The call's intent, as last seen. */
  intent: Intent | undefined;
  readonly #client: Client;
  readonly #memory: Memory;
  readonly #call: AnyCall;
  readonly #signal: AbortSignal | undefined;
  #cameWithSubmit = false;
  #hasJoined = false;
  #isClaiming = false;

  constructor(client: Client, memory: Memory, call: AnyCall) {
    this.#client = client;
    this.#memory = memory;
    this.#call = call;
    this.#signal = call.options.signal;
  }

  async begin(): Promise<Lease | Recorded> {
    const beginning = this.#begin();
    try {
      const begun = await abortable(beginning, this.#signal);
      this.#signal?.throwIfAborted();
      return begun;
    } catch (error) {
      const { intent } = this;
      if (this.#signal?.aborted) void this.#abandon(beginning);
      else if (intent && error instanceof GateError && !error.intentId) error.pointTo(intent);
      throw error;
    }
  }

  async #begin(): Promise<Lease | Recorded> {
    for (;;) {
      this.#signal?.throwIfAborted();
      const begun = await this.#submitInTurn().catch((error: unknown) => {
        this.intent?.rethrow(error);
        throw error;
      });
      if (begun instanceof Lease && this.#call.isForGate) {
        await begun.finish(declaredFailure(NO_DESTINATION));
        throw missingDestination(this.intent as Intent, this.#call.options.resource);
      }
      if (begun) return begun;
    }
  }

  /** If all calls that waited submitted at once, all but one would have to wait again. */
  #submitInTurn(): Progress {
    const [{ options, hasOwnKey, isToolCall }, { queues }] = [this.#call, this.#memory];
    const mayWait = options.hold !== "throw" && options.timeoutMs === undefined;
    if (!this.intent || hasOwnKey || isToolCall || !mayWait) return this.#submit();
    const turn = Promise.resolve(queues.get(this.intent.id)).then(() => this.#submit());
    queues.set(
      this.intent.id,
      Promise.allSettled([turn]).then(() => undefined),
    );
    return turn;
  }

  async #submit(): Progress {
    this.intent = undefined;
    const [askedAt, { task, isStep, options }] = [performance.now(), this.#call];
    const { intent, order, ended, isRepeat, hasJoined, isEarlier } = await noteSubmit(
      this.#call,
      submitAndClaim(this.#client, this.#memory, this.#call),
    );
    this.intent = ended ?? intent;
    this.#hasJoined = hasJoined;
    this.#cameWithSubmit = order !== undefined;
    if (task && isStep && !options.replay && isEarlier && intent.phase === "succeeded") {
      await refuseIfReversed(this.#client, task, intent);
    }
    if (ended) return this.#outcome(ended);
    if (!order) {
      const wanted = isEarlier ? await this.#withdrawIfDenied(intent) : intent;
      return this.#proceed(await this.#withdrawWithoutDestination(wanted));
    }
    try {
      return await this.#lease(intent, order, isRepeat ? -Infinity : askedAt);
    } catch (error) {
      // The order of the unanswered attempt has ended unused, so this one starts afresh.
      if (isRepeat && error instanceof NotDone) return undefined;
      throw error;
    }
  }

  async #withdrawIfDenied(intent: Intent): Promise<Intent> {
    // A withdrawn call reads its denial again, so that no later call takes it for its own.
    const mayBeDenied = isUnstarted(intent) || intent.raw.block_reason === DENIED;
    if (!mayBeDenied || !this.#call.readDenial()) return intent;
    await withdraw(this.#client, intent.id, DENIED);
    this.intent = await this.#client.intent(intent.id);
    // Even if the withdrawal has failed, this call must not write.
    if (isUnstarted(this.intent)) throw this.intent.explain(Cancelled, DENIED);
    return this.intent;
  }

  /** Nobody is to approve what nobody would write, or what a later destination would. */
  async #withdrawWithoutDestination(intent: Intent): Promise<Intent> {
    if (!this.#call.isForGate || !isUnstarted(intent) || intent.runsOnApproval) return intent;
    this.intent = await this.#client.intent(intent.id);
    if (!lacksDestination(this.intent)) return this.intent;
    await withdraw(this.#client, intent.id, ABANDONED);
    this.intent = await this.#client.intent(intent.id);
    // A worker may have claimed it meanwhile, or people may have rejected it.
    if (!isUnstarted(this.intent) && this.intent.phase !== "cancelled") return this.intent;
    throw missingDestination(this.intent, this.#call.options.resource);
  }

  async #proceed(intent: Intent): Progress {
    const client = this.#client;
    for (let claims = 0; claims < CLAIMS_MAX; claims++) {
      if (intent.awaitsPreview) this.intent = intent = await this.#afterPreview(intent);
      if (intent.awaitsApproval && !intent.awaitsPreview && this.#call.options.hold !== "throw") {
        client.transport.logger.warn(
          `${intent.error()?.summary} Waiting for a decision at ${intent.url}`,
        );
        intent = await this.#wait(intent, (now) => now.awaitsApproval);
        // Changed look-ups hold an intent again, as often as people approve it.
        claims = 0;
      }
      if (isUnderWay(intent)) {
        intent = await asDoubt(intent, this.#afterGatesWrite(intent));
        if (intent.phase === "held") continue;
      }
      if (!isUnderWay(intent)) return this.#outcome(intent);
      this.#signal?.throwIfAborted();
      this.#isClaiming = true;
      if (intent.phase === "claimed") return this.#takeOver(intent);
      const askedAt = performance.now();
      let order: Order;
      try {
        const { run, leaseMs } = this.#call;
        order = await inRun(run, () => client.execute(intent.id, { leaseMs }));
      } catch (error) {
        this.#isClaiming = false;
        if (!(error instanceof Refused) || error.status !== 409) throw error;
        this.intent = intent = await client.intent(intent.id);
        if (error.code === LOOKUP_UNAVAILABLE) {
          intent = await this.#afterLookup(intent, error);
          claims = 0;
        } else if (intent.phase === "allowed" && !JUDGED_AGAIN.includes(error.code)) throw error;
        continue;
      }
      if (order.runBy === "caller") return this.#lease(intent, order, askedAt);
      this.#isClaiming = false;
      intent = await asDoubt(intent, this.#wait(intent, isUnderWay));
      if (intent.phase !== "held") return this.#outcome(intent);
    }
    throw new Unavailable("it shows the intent as allowed, but refuses to hand it out");
  }

  async #afterGatesWrite(intent: Intent): Promise<Intent> {
    try {
      this.intent = await waitAfterSubmit(this.#client, this.#memory, this.#call, intent);
      return this.intent;
    } catch (error) {
      if (!(error instanceof Unavailable)) throw error;
      // The feed outlasts an outage.
      return this.#wait(intent, isUnderWay);
    }
  }

  /** Waits while the gate retries a look-up. A call that may not wait throws the refusal. */
  async #afterLookup(intent: Intent, refusal: Refused): Promise<Intent> {
    const waits = this.#call.options.hold !== "throw";
    if (waits) this.#client.transport.logger.warn(`${refusal.summary} See ${intent.url}`);
    while (intent.phase === "allowed") {
      if (!waits || performance.now() >= this.#call.deadline) throw refusal;
      await this.#wait(intent, ({ phase }) => phase === "allowed", LOOKUP_POLL_MS);
      this.intent = intent = await this.#client.intent(intent.id);
      if (intent.raw.held_back !== LOOKUP_UNAVAILABLE) break;
    }
    return intent;
  }

  async #afterPreview(intent: Intent): Promise<Intent> {
    const [client, { deadline, options }] = [this.#client, this.#call];
    const waits = options.hold !== "throw";
    const wait = { signal: this.#signal, outageMs: waits ? client.transport.maxOutageMs : 0 };
    if (!this.#memory.slowPreviews.delete(intent.id)) {
      intent = await previewed(client, intent, { ...wait, deadline: patience(deadline) });
    }
    if (!waits || !intent.awaitsPreview) return intent;
    client.transport.logger.warn(`${intent.error()?.message}`);
    return previewed(client, intent, { ...wait, deadline });
  }

  async #takeOver(intent: Intent): Progress {
    const lease = await takeClaim(intent.id);
    if (!lease) {
      this.#isClaiming = false;
      return this.#outcome(intent);
    }
    if (!this.#call.readDenial()) return this.#confirmed(intent, lease, -Infinity);
    await lease.finish(reportOfError(new NotDone(DENIED)));
    throw intent.explain(Cancelled, DENIED);
  }

  async #lease(intent: Intent, order: Order, askedAt: number): Promise<Lease> {
    if (order.resource !== this.#call.options.resource || order.token === undefined) {
      throw new Unavailable("its order is not for this call");
    }
    return this.#confirmed(intent, new Lease(this.#client, order, this.#call.leaseMs), askedAt);
  }

  async #confirmed(intent: Intent, lease: Lease, askedAt: number): Promise<Lease> {
    lease.remarks = signature(this.#call, this.#hasJoined);
    const problem = await lease.problem(askedAt);
    if (problem === undefined) return lease;
    await lease.finish(this.#unused(problem));
    throw intent.explain(NotDone, problem);
  }

  async #outcome(seen: Intent): Promise<Recorded | undefined> {
    const intent = await asDoubt(seen, this.#settled(seen));
    if (isUnderWay(intent)) {
      const advice = intent.runsOnApproval ? "" : "; a repeat waits for that";
      throw intent.explain(InDoubt, `it is still being carried out${advice}`);
    }
    const maySubmit = this.#call.resumes === undefined;
    if (maySubmit && wasAbandoned(intent)) return undefined;
    const found = { intent, hasJoined: this.#hasJoined };
    if (await asDoubt(intent, belongsToAnother(this.#client, this.#memory, this.#call, found))) {
      return undefined;
    }
    const error = intent.error();
    if (error && intent.phase !== "failed" && intent.phase !== "in_doubt") throw error;
    const rollback = intent.raw.undone_by;
    if (!error && rollback) {
      throw intent.explain(Undone, undoneBy(rollback));
    }
    const reading = orderOf(this.#client, intent, { signal: this.#signal });
    const order = await reading.catch((cause: unknown) => {
      if (!(cause instanceof Unavailable)) throw cause;
      throw error ?? this.#alreadyDone(intent, "its result cannot be read now", { cause });
    });
    const result = order?.result;
    const members = isPlainObject(result) ? result : {};
    if (maySubmit && error instanceof NotDone && members.retryable === true) return undefined;
    if (error) {
      throw intent.explain(
        error instanceof NotDone ? NotDone : InDoubt,
        firstText(members.error, error.detail),
      );
    }
    if (order?.status === "in_doubt") {
      // Its result is the error that caused the doubt.
      throw this.#alreadyDone(intent, "a reviewer found that the write had happened");
    }
    const names = Object.keys(members)
      .filter((name) => name !== WRITER && name !== ARGUMENTS_CHANGED)
      .join();
    if (names === "value") return { value: members.value, isReplay: true };
    if (result === null || result === undefined || names === "omitted") {
      throw this.#alreadyDone(intent, firstText(members.omitted, "no result was recorded"));
    }
    // A connector writes as soon as it may, so even the first call can find its result there.
    const isReplay = this.#memory.wasReturned.get(intent.id) ?? !intent.wasHeld;
    this.#memory.wasReturned.set(intent.id, true);
    return { value: result, isReplay };
  }

  #alreadyDone(intent: Intent, why: string, options?: ErrorOptions): GateError {
    const error = intent.explain(AlreadyDone, why, options);
    const asked = this.#call.payload;
    if (intent.revision > 1 && intent.payload && !same(intent.payload, asked)) {
      error.addForModel(revisionNote(asked, intent.payload));
    }
    return error;
  }

  /** The intent after its running write, and after the retries that the gate is about to make. */
  async #settled(intent: Intent): Promise<Intent> {
    while (performance.now() < this.#call.deadline) {
      if (intent.phase === "claimed") {
        intent = await this.#wait(intent, ({ phase }) => phase === "claimed");
        continue;
      }
      const { attempts = 0, execution_id } = intent.raw;
      const retryMs = RETRY_MS[attempts - 1];
      if (intent.phase !== "in_doubt" || !execution_id || !retryMs) break;
      if ((await this.#client.execution(execution_id)).run_by !== "gate") break;
      // An agent cannot read whether a destination is safe to repeat. A second attempt shows it.
      const isUnchanged = (now: Intent) =>
        now.phase === "in_doubt" && now.raw.attempts === attempts;
      intent = await this.#wait(intent, isUnchanged, retryMs);
      if (isUnchanged(intent)) break;
    }
    return intent;
  }

  async #wait(intent: Intent, isPending: (intent: Intent) => boolean, msMax = Infinity) {
    const deadline = Math.min(this.#call.deadline, performance.now() + msMax);
    this.intent = await this.#client.watcher.wait(intent, {
      isPending,
      deadline,
      signal: this.#signal,
    });
    return this.intent;
  }

  /** A call that was cut off during its submit can be repeated under its key. */
  #unused(why: string): Report {
    return this.#cameWithSubmit ? declaredFailure(oneLine(why)) : reportOfError(new NotDone(why));
  }

  /** The caller is gone. Its write has not started, and never will. */
  async #abandon(beginning: Promise<Lease | Recorded>): Promise<void> {
    const claiming = beginning.then(
      (begun) => (begun instanceof Lease ? begun : undefined),
      () => undefined,
    );
    if (this.#isClaiming && this.intent?.wasHeld) {
      return keepClaim(this.intent.id, claiming, this.#call.leaseMs);
    }
    const lease = await claiming;
    if (lease) return lease.finish(this.#unused("aborted before it started"));
    const { intent } = this;
    // A program can repeat its call, but a framework that has aborted a tool call will not.
    if (this.#call.isToolCall && (intent?.phase === "held" || intent?.phase === "allowed")) {
      await withdraw(this.#client, intent.id, ABANDONED);
    }
  }
}

/** Cancels the intent, unless it has started or ended. */
export async function withdraw(client: Client, intentId: string, reason: string): Promise<void> {
  const { maxOutageMs, logger } = client.transport;
  const deadline = performance.now() + maxOutageMs;
  for (;;) {
    try {
      await client.cancel(intentId, { reason });
      return;
    } catch (error) {
      if (error instanceof Refused && [409, 410].includes(error.status)) {
        return warnIfWrittenByGate(client, intentId).catch(() => undefined);
      }
      logger.warn(
        `${intentId} is not withdrawn, so an approval may still run it. ${String(error)}`,
      );
      if (!(error instanceof Unavailable) || performance.now() >= deadline) return;
    }
  }
}

/** A framework that answers a denied call itself tells its model that nothing ran. */
async function warnIfWrittenByGate(client: Client, intentId: string): Promise<void> {
  const { phase, url, raw } = await client.intent(intentId);
  if (!raw.execution_id || raw.effect === "none") return;
  if ((await client.execution(raw.execution_id)).run_by !== "gate") return;
  client.transport.logger.warn(
    `${intentId} is not withdrawn, because the gate has already started its write. It is in ` +
      `phase ${phase}, even if the model is told that the call was denied. See ${url}`,
  );
}

/** Somebody else is writing, so an error that says "nothing was written" would be wrong. */
async function asDoubt<T>(intent: Intent, waiting: Promise<T>): Promise<T> {
  try {
    return await waiting;
  } catch (cause) {
    if (!(cause instanceof Unavailable || cause instanceof Refused)) throw cause;
    throw intent.explain(InDoubt, "it was being carried out when the gate stopped answering", {
      cause,
    });
  }
}
