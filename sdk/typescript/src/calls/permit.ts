// Lets a guarded function write under the claim of the guarded tool that calls it.
//
// Invariant: a permit serves one write, and only a call that would ask the gate for nothing new.

import type { Client } from "../client/client.js";
import { canonical, same } from "../json.js";
import type { AnyCall } from "./call.js";
import type { Claim, Written } from "./write.js";

export class Permit {
  readonly claim: Claim;
  readonly #gate: Client;
  readonly #call: AnyCall;
  readonly #approved: string;
  #use: { writing: Promise<Written>; keepsResult: boolean } | undefined;
  #isTaken = false;

  constructor(gate: Client, call: AnyCall, claim: Claim, approved: object) {
    this.claim = claim;
    this.#gate = gate;
    this.#call = call;
    this.#approved = canonical(approved);
  }

  /** Whether the gate has already judged all that this call would submit. */
  covers(gate: Client, call: AnyCall): boolean {
    const [own, other] = [this.#gate.transport.access, gate.transport.access];
    if (this.#isTaken || own.apiKey !== other.apiKey) return false;
    const judged = this.#call.terms;
    const isJudged = ([name, value]: [string, unknown]) =>
      value === undefined || same(value, judged[name]);
    return Object.entries(call.terms).every(isJudged) && canonical(call.args) === this.#approved;
  }

  async use<Result>(
    call: AnyCall,
    write: () => Promise<Written<Result>>,
  ): Promise<Written<Result>> {
    this.#isTaken = true;
    const writing = write();
    this.#use = { writing, keepsResult: call.options.keepResult !== false };
    const written = await writing;
    // The tool may retry a failure that wrote nothing.
    this.#isTaken = written.report.status !== "failed";
    return written;
  }

  /** The outcome of the tool, with what the guard of its function knows about the write. */
  async settle<Result>(tool: Written<Result>): Promise<Written<Result>> {
    if (!this.#use) return tool;
    const { report, value, error } = await this.#use.writing;
    // A doubt stays, even if the tool has caught its error.
    if (report.status === "in_doubt") return { report, error };
    if (report.status === "failed") {
      const thrown = tool.error?.thrown;
      const isPassedOn = error
        ? [thrown, (thrown as Error | undefined)?.cause].includes(error.thrown)
        : !tool.error && tool.value === value;
      return isPassedOn ? { ...tool, report, error } : tool;
    }
    if (tool.report.status !== "succeeded") return tool;
    const { result } = this.#use.keepsResult ? tool.report : report;
    return { ...tool, report: { ...report, result } };
  }
}
