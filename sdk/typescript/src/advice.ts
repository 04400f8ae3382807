// What errors advise if the gate may make the write by itself.
//
// Invariant: no such advice asks for a repeat that could write twice, or says that nothing will
// be written.

import {
  BLOCK_UNCHECKED,
  Blocked,
  Duplicate,
  Frozen,
  type GateError,
  Held,
  InDoubt,
  LOOKUP_UNAVAILABLE,
  Refused,
} from "./errors.js";

const NO_REPEAT = "Do not repeat this call.";
const FOR_MODEL = "Do not work around it; tell the user.";
const WAIT = 'To learn the outcome, use gate.wait(intentId, { until: "done" }).';
const RESUME = "To continue it or learn its outcome, use gate.resume with the intent's id.";
const OBSTACLES = new Map([
  ["nobody", "Held, and nobody can approve it"],
  ["read", "Held while a read is retried"],
]);

/** Makes a hold say that no person is awaited, if that is so. */
export function nameObstacle(error: GateError, { kind }: { kind: string }): void {
  const what = OBSTACLES.get(kind);
  const isUnchecked = error.reasons.some(({ rule }) => rule === BLOCK_UNCHECKED);
  // A failed read may be the cause of an unchecked rule, which otherwise says more than "nobody".
  if (error instanceof Held && what && (kind === "read" || !isUnchecked)) error.reword({ what });
}

/** Not every answer says whether the gate writes by itself, so this assumes that it may. */
export function adviseDuringPreview(error: GateError, runsOnApproval: boolean): void {
  if (error instanceof Held) error.reword({ what: "Not decided yet" });
  const state = "The gate is still reading the target, and may still make the write by itself.";
  advise(error, state, runsOnApproval ? WAIT : RESUME);
}

/** For an intent that has not ended, and that the gate carries out as soon as it may. */
export function adviseOfGatesWrite(error: GateError): void {
  // The gate's message ends with advice for a caller that makes the write.
  if (error instanceof Frozen || awaitsLookup(error)) {
    error.reword({}, error.detail.replace(/; retry once[^;]*$/, ""));
  }
  if (error instanceof Blocked || error instanceof Duplicate) return;
  advise(error, stateOf(error), WAIT);
}

/** For a submit that got no answer, if the gate makes the writes of its resource. */
export function adviseOfLostOutcome(error: GateError): void {
  const state = "The gate may have made the write by itself.";
  const next =
    `${state} If the call has a key, repeat it to learn the outcome. Otherwise, first look for ` +
    "its intent with `qgate intent list`.";
  const nextForModel = `${state} ${NO_REPEAT} ${FOR_MODEL}`;
  error.reword(error instanceof InDoubt ? { next, nextForModel } : { nextForModel });
}

function stateOf(error: GateError): string {
  if (error instanceof Held && error.reasons.some(({ rule }) => rule === BLOCK_UNCHECKED)) {
    return (
      "Nothing has been written yet. Once the rule or its look-up works, the gate may carry it " +
      "out by itself. If the arguments are the cause, have it cancelled before you make a " +
      "corrected call."
    );
  }
  if (error instanceof Held) {
    return "Nothing has been written yet. Once it is approved, the gate carries it out by itself.";
  }
  if (error instanceof Frozen) {
    return "Nothing has been written yet. After the freeze, the gate carries it out by itself.";
  }
  if (awaitsLookup(error)) {
    return "Nothing has been written yet. Once it answers, the gate carries it out by itself.";
  }
  return error instanceof InDoubt
    ? "It may have been written. The gate carries it out by itself."
    : "The gate carries it out by itself once it is allowed, and may have done so.";
}

function awaitsLookup(error: GateError): boolean {
  return error instanceof Refused && error.code === LOOKUP_UNAVAILABLE;
}

function advise(error: GateError, state: string, forProgram: string): void {
  error.reword({
    next: `${state} ${NO_REPEAT} ${forProgram}`,
    nextForModel: `${state} ${NO_REPEAT} ${FOR_MODEL}`,
  });
}
