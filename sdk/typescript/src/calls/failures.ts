// Which errors and results of a write mean that it wrote nothing.
//
// Invariant: only what the program has declared counts. Other errors leave the write in doubt.

import type { Logger } from "../client/settings.js";
import { classOf, InDoubt, Misconfigured } from "../errors.js";
import type { OptionNames } from "../options.js";

const URL_PASSWORD = /(:\/\/[^/\s:@]*:)[^/\s]*@/g;
const MEMBERS_SHOWN_MAX = 20;
const CAUSES_MAX = 100;

export type ErrorClass = abstract new (...args: never[]) => Error;

export interface FailureOptions<Result = unknown> {
  /**
   * Errors that mean that nothing was written. They are thrown unchanged, and a repeat runs the
   * write again, even under the same key.
   */
  notDone?: readonly ErrorClass[];
  /** Whether every error means that, for example because the write is one transaction. */
  atomic?: boolean;
  /** Says whether a result is such a failure. The caller still gets the result. */
  notDoneIf?: (result: Result) => boolean;
}

export const FAILURE_OPTIONS: OptionNames<FailureOptions> = {
  notDone: true,
  atomic: true,
  notDoneIf: true,
};

export class Failures {
  readonly #options: FailureOptions<never>;

  /** Lists of errors add up. For the other options, `inner` wins. */
  constructor(inner: FailureOptions<never>, outer: FailureOptions<never>) {
    this.#options = {
      notDone: [...(inner.notDone ?? []), ...(outer.notDone ?? [])],
      atomic: inner.atomic ?? outer.atomic,
      notDoneIf: inner.notDoneIf ?? outer.notDoneIf,
    };
  }

  coversError(error: unknown): boolean {
    if (withCauses(error).some(mayFollowWrite)) return false;
    const { atomic, notDone = [] } = this.#options;
    return atomic === true || notDone.some((kind) => error instanceof kind);
  }

  /** Throws `InDoubt` if `notDoneIf` throws on a result, whatever errors are declared. */
  coversResult(value: unknown, logger: Logger): boolean {
    try {
      const answer: unknown = this.#options.notDoneIf?.(value as never);
      // An async test returns a promise, which must not count as "nothing was written".
      return answer === true;
    } catch (cause) {
      if (value === undefined || value === null) {
        logger.warn(`notDoneIf threw ${classOf(cause)}, so the write counts as carried out`);
        return false;
      }
      throw new InDoubt(`the write returned, but notDoneIf threw ${classOf(cause)}`, { cause });
    }
  }
}

export function checkFailureOptions({
  notDone = [],
  atomic,
  notDoneIf,
}: FailureOptions<never>): void {
  const isErrorClass = (kind: unknown) =>
    kind === Error || (typeof kind === "function" && kind.prototype instanceof Error);
  if (!Array.isArray(notDone) || !notDone.every(isErrorClass)) {
    throw new Misconfigured("notDone takes a list of error classes, such as [RangeError]");
  }
  if (atomic !== undefined && typeof atomic !== "boolean") {
    throw new Misconfigured("atomic must be true or false");
  }
  if (notDoneIf !== undefined && typeof notDoneIf !== "function") {
    throw new Misconfigured("notDoneIf must be a function of the result");
  }
}

/** A write's error in its own words, for the caller and the model. It is never sent to the gate. */
export function describeError(error: unknown): string {
  if (error instanceof InDoubt) return error.intentId ? error.summary : error.detail;
  const members: unknown[] = error instanceof AggregateError ? error.errors : [];
  const texts = [error, ...members.slice(0, MEMBERS_SHOWN_MAX)].map((one) => {
    const message = one instanceof Error ? one.message : typeof one === "string" ? one : "";
    return [classOf(one), message.replace(URL_PASSWORD, "$1***@")].filter(Boolean).join(": ");
  });
  return `the write threw ${[...new Set(texts)].join("; ")}`;
}

/** A nested doubt may have written. An abort, a timeout or a pause can arrive after the commit. */
function mayFollowWrite(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const isLangGraphPause = "is_bubble_up" in error;
  return (
    error instanceof InDoubt ||
    isLangGraphPause ||
    ["AbortError", "TimeoutError"].includes(error.name)
  );
}

/** The error, its causes, and the members of aggregate errors among them. */
function withCauses(error: unknown): unknown[] {
  const found = new Set([error]);
  for (const one of found) {
    if (found.size > CAUSES_MAX) break;
    if (one instanceof Error) found.add(one.cause);
    if (one instanceof AggregateError) for (const inner of one.errors) found.add(inner);
  }
  return [...found];
}
