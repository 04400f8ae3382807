// Remembers how writes left their arguments, so that a retry with the same objects is recognised.
//
// Invariant: nothing here creates an intent. It only leads a call to one that already exists.

import { InDoubt, Refused } from "../errors.js";
import { digest } from "../json.js";
import { type AnyCall, Call, type CallOptions } from "./call.js";
import { Loan } from "./loan.js";
import type { Outcome } from "./outcome.js";
import { run, type Runner } from "./run.js";
import type { Perform } from "./write.js";

/** How many earlier forms of a call are kept for one key. */
const FORMS_MAX = 32;

/** `run` for arguments that belong to the program, and not to a framework. */
export async function runWithOwn<Args extends object, Result>(
  gate: Runner,
  options: CallOptions<Args, Result>,
  args: Args,
  perform: Perform<Args, Result>,
): Promise<Outcome<Result>> {
  const call = new Call(options, args);
  const loan = new Loan(args);
  if (call.hasOwnKey) return runWithKey(gate, call, loan, perform);
  const { doubts } = gate.memory;
  if (doubts.size > 0 && options.join !== false) await refuseRetryOfDoubt(gate, call);
  try {
    return await run(gate, call, { perform, loan });
  } catch (error) {
    if (error instanceof InDoubt && error.intentId && loan.given) {
      const left = nameWith(call, args);
      if (left && left !== nameWith(call, call.args)) doubts.set(left, error.intentId);
    }
    throw error;
  }
}

async function runWithKey<Args extends object, Result>(
  gate: Runner,
  call: Call<Args, Result>,
  loan: Loan<Args>,
  perform: Perform<Args, Result>,
): Promise<Outcome<Result>> {
  const { altered } = gate.memory;
  const key = call.request("").key as string;
  const earlier = altered.get(key);
  if (earlier && earlier.left() === nameWith(call, call.args)) call.earlierForms = earlier.forms;
  const forms = [call, ...call.earlierForms].slice(0, FORMS_MAX);
  const remembering: Perform<Args, Result> = (given, execution) => {
    // A retry may come while the function still runs.
    altered.set(key, { forms, left: () => nameWith(call, given) });
    return perform(given, execution);
  };
  // After an error, the changes to a copy do not reach the caller.
  let ended: Args | undefined = loan.own;
  try {
    const outcome = await run(gate, call, { perform: remembering, loan });
    ended = loan.given;
    return outcome;
  } finally {
    if (loan.given && ended) {
      const left = nameWith(call, ended);
      if (forms.length === 1 && left === nameWith(call, call.args)) altered.delete(key);
      else altered.set(key, { forms, left: () => left });
    }
  }
}

async function refuseRetryOfDoubt(gate: Runner, call: AnyCall): Promise<void> {
  const name = nameWith(call, call.args) as string;
  const id = gate.memory.doubts.get(name);
  if (id === undefined) return;
  const intent = await gate.intent(id, { signal: call.options.signal }).catch((error: unknown) => {
    // The gate forgets only intents that have ended.
    if (!(error instanceof Refused && error.status === 404)) throw error;
  });
  if (intent?.phase === "claimed" || intent?.phase === "in_doubt") {
    throw intent.explain(InDoubt, "an earlier call with these arguments has no outcome");
  }
  gate.memory.doubts.delete(name);
}

/** What tells the call from others if it has these arguments, unless they have no JSON form. */
function nameWith(call: AnyCall, args: object): string | undefined {
  try {
    return digest({ ...call.request("").body, payload: call.payloadOf(args), context: null });
  } catch {
    return undefined;
  }
}
