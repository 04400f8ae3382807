// The plain client: one method for each route that agents, workers, reviewers and auditors use.

import {
  Duplicate,
  Expired,
  Frozen,
  type GateError,
  Misconfigured,
  Refused,
  Unavailable,
  undoneBy,
} from "../errors.js";
import { encode, type JsonObject } from "../json.js";
import { refuseUnknownOptions } from "../options.js";
import { runHeaders } from "../runs.js";
import type { Abortable } from "../waiting.js";
import type * as wire from "../wire/index.js";
import {
  type Body,
  firstText,
  IDENTIFIER,
  identifier,
  isTemporary,
  Malformed,
  member,
  readObject,
  refusal,
} from "./answers.js";
import { type Cursor, followAudit } from "./audit-stream.js";
import {
  checkKeyLifetime,
  INTENT_OPTIONS,
  intentBody,
  type IntentFilters,
  type IntentOptions,
  KEY_LIFETIME,
} from "./bodies.js";
import {
  Intent,
  intentUrl,
  OPEN_PHASES,
  Order,
  type Phase,
  readExecution,
  readSimulation,
  type Simulation,
} from "./models.js";
import type {
  DecideOptions,
  Effect,
  LeaseOptions,
  Report,
  RequestOptions,
  SubmitOptions,
  WaitOptions,
} from "./options.js";
import { checkMs, type ClientOptions, duration } from "./settings.js";
import {
  headerKey,
  type Query,
  randomKey,
  type Request,
  type Response,
  Transport,
} from "./transport.js";
import { POLL_MS, Watcher } from "./watcher.js";

export class Client {
  /** @internal */
  readonly transport: Transport;
  /** @internal */
  readonly watcher: Watcher;
  #ownId: string | undefined;

  constructor(options: ClientOptions = {}) {
    this.transport = new Transport(options);
    this.watcher = new Watcher(this.transport, (id, options) => this.readIntent(id, options));
  }

  /** Asks for a write. The intent's `phase` has the decision. A duplicate throws `Duplicate`. */
  async submit(resource: string, payload: unknown, options: SubmitOptions = {}): Promise<Intent> {
    const { key, keyLifetime, join, signal } = options;
    refuseUnknownOptions(options, { ...INTENT_OPTIONS, key, keyLifetime, join, signal }, "submit");
    checkKeyLifetime(options);
    const body = { ...intentBody(resource, payload, options), join: join || undefined };
    const request = { key: key === undefined ? randomKey() : headerKey(key), signal };
    const query = key === undefined ? {} : { key_lifetime: keyLifetime ?? KEY_LIFETIME };
    return (await this.sendSubmit(body, { ...request, query, headers: runHeaders() })).intent;
  }

  /**
   * Submits up to 1,000 intents, and returns an intent or an error for each. Give each a
   * `request_key` to be able to send those again that were `Unavailable`.
   */
  async batch(
    intents: readonly wire.SubmitRequest[],
    { keyLifetime, signal }: Pick<SubmitOptions, "keyLifetime" | "signal"> = {},
  ): Promise<(Intent | GateError)[]> {
    for (const { request_key } of intents) {
      checkKeyLifetime({ key: request_key ?? undefined, keyLifetime });
    }
    if (intents.length === 0) return [];
    const lines = intents.map((intent) =>
      stringify({ ...intent, request_key: intent.request_key ?? randomKey() }),
    );
    const headers = { "content-type": "application/x-ndjson", ...runHeaders() };
    const request = { method: "POST", path: "/v1/intents/batch", headers, signal, mayLookUp: true };
    const hasKeys = intents.some(({ request_key }) => request_key);
    const query = hasKeys ? { key_lifetime: keyLifetime ?? KEY_LIFETIME } : {};
    const items = await this.transport.send(
      { ...request, query, body: `${lines.join("\n")}\n` },
      ({ text, endpoint }) => {
        const answers = text.trimEnd().split("\n").map(readObject);
        if (answers.length !== lines.length) throw new Malformed("the answer lacks lines");
        return answers.map((answer) => this.#batchItem(answer, endpoint));
      },
    );
    const isReplay = (item: Intent | GateError): item is Intent =>
      item instanceof Intent && (item.raw as Body).idempotency_replayed === true;
    return Promise.all(
      items.map(async (item) => (isReplay(item) ? this.intent(item.id, { signal }) : item)),
    );
  }

  /** What policy would decide. Nothing is stored. */
  async simulate(
    resource: string,
    payload: unknown,
    options: IntentOptions & Abortable = {},
  ): Promise<Simulation> {
    const body = JSON.stringify(intentBody(resource, payload, options));
    const request = { method: "POST", path: "/v1/policies/simulate", body, mayLookUp: true };
    return this.transport.send({ ...request, signal: options.signal }, (response) =>
      readSimulation(response.json()),
    );
  }

  /** The intent as it is now, with its payload. */
  async intent(id: string, { signal }: Abortable = {}): Promise<Intent> {
    return this.readIntent(id, { signal });
  }

  /** The intents that this API key may read, newest first. Archived ones need `archived`. */
  async *intents({
    signal,
    ...filters
  }: IntentFilters & { phase?: Phase; archived?: boolean } & Abortable = {}): AsyncGenerator<
    Intent,
    void
  > {
    let before: Query[string];
    do {
      const query = { ...filters, before, limit: 1000 };
      const request = { method: "GET", path: "/v1/intents", query };
      const page = await this.transport.send({ ...request, signal }, ({ json, endpoint }) => {
        const body = json();
        const intents = member(body, "intents", "array").map((row) => new Intent(row, endpoint));
        return { intents, next: body.next as Query[string] | null };
      });
      yield* page.intents;
      before = page.next ?? undefined;
    } while (before !== undefined);
  }

  /** The intent once it is decided or has ended. An agent's waits share one connection. */
  async wait(
    id: string,
    { until = "decided", timeoutMs, signal }: WaitOptions = {},
  ): Promise<Intent> {
    const pending: readonly Phase[] = until === "done" ? OPEN_PHASES : ["held"];
    const isPending = ({ phase }: Intent) => pending.includes(phase);
    const deadline =
      performance.now() + (timeoutMs === undefined ? Infinity : checkMs("timeoutMs", timeoutMs));
    let intent = await this.intent(id, { signal });
    if (isPending(intent) && intent.raw.sender_agent_id === (await this.#whoAmI(signal))) {
      return this.watcher.wait(intent, { isPending, deadline, signal });
    }
    // The feed has only the caller's own intents.
    while (isPending(intent)) {
      const waitMs = Math.min(deadline - performance.now(), POLL_MS);
      if (waitMs <= 0) break;
      const query = { wait: duration(waitMs), until: until === "done" ? until : undefined };
      intent = await this.readIntent(id, { query, waitMs, signal });
    }
    return intent;
  }

  /** Follows the phase changes of this agent's intents, after a `sequence` or from now. */
  async *changes({ signal, ...cursor }: Cursor & Abortable = {}): AsyncGenerator<
    wire.Change,
    never
  > {
    for (;;) {
      const page = await this.watcher.changes(cursor, signal);
      yield* page.changes;
      cursor = page.next;
    }
  }

  /** Votes for a held intent. `repeat` approves it although an equal one was approved already. */
  async approve(
    id: string,
    { digest, reason, repeat, signal }: DecideOptions & { repeat?: boolean } = {},
  ): Promise<Intent> {
    return this.#act(
      id,
      "approve",
      { digest, reason, repeat } satisfies wire.DecideRequest,
      signal,
    );
  }

  /** Refuses a held intent. */
  async reject(id: string, { digest, reason, signal }: DecideOptions = {}): Promise<Intent> {
    return this.#act(id, "reject", { digest, reason } satisfies wire.DecideRequest, signal);
  }

  /** Refuses a held intent, and tells its agent what to change before it calls again. */
  async requestChanges(
    id: string,
    reason: string,
    { digest, signal }: Omit<DecideOptions, "reason"> = {},
  ): Promise<Intent> {
    const body: wire.DecideRequest = { digest, reason, request_changes: true };
    return this.#act(id, "reject", body, signal);
  }

  /** Withdraws an intent that has not started. */
  async cancel(
    id: string,
    { reason, signal }: Omit<DecideOptions, "digest"> = {},
  ): Promise<Intent> {
    return this.#act(id, "cancel", { reason } satisfies wire.DecideRequest, signal);
  }

  /** Replaces a held intent's payload. Approving it then needs its new `approvalDigest`. */
  async revise(
    id: string,
    payload: unknown,
    options: DecideOptions & { recordCount?: number } = {},
  ): Promise<Intent> {
    const { digest, reason, recordCount, signal } = options;
    const body: wire.ReviseRequest = { payload, digest, reason, record_count: recordCount };
    return this.#act(id, "revise", body, signal);
  }

  /** Records what really happened to an intent that is in doubt. */
  async resolve(
    id: string,
    outcome: "succeeded" | "failed",
    { reason, effect, signal }: { reason: string; effect?: Effect } & Abortable,
  ): Promise<Intent> {
    return this.#act(
      id,
      "resolve",
      { outcome, reason, effect } satisfies wire.ResolveRequest,
      signal,
    );
  }

  /** Claims an allowed intent. Write only if the order's `runBy` is `caller`, and then report. */
  async execute(id: string, { leaseMs = 60_000, signal }: LeaseOptions = {}): Promise<Order> {
    const body = stringify({ lease: duration(leaseMs) } satisfies wire.ExecuteRequest);
    // The key is random, because whoever repeats a claim's key gets its order and writes again.
    const request = { method: "POST", path: `${intentPath(id)}/execute`, body, key: randomKey() };
    const options = { signal, mayLookUp: true, headers: runHeaders() };
    return this.transport
      .send({ ...request, ...options }, (response) => new Order(response.json(), id))
      .catch((error: unknown) => this.#throwSpecific(error, id));
  }

  /** For workers: claims the oldest allowed intent, if there is one within `waitMs`. */
  async claim(
    options: LeaseOptions & { destinations?: string[]; restores?: string[]; waitMs?: number } = {},
  ): Promise<Order | undefined> {
    const { destinations, restores, waitMs = 0, leaseMs = 60_000, signal } = options;
    const body = stringify({
      destinations,
      restores,
      wait: duration(waitMs),
      lease: duration(leaseMs),
    } satisfies wire.ClaimRequest);
    const request = { method: "POST", path: "/v1/executions/claim", body, key: randomKey() };
    return this.transport.send({ ...request, waitMs, signal, mayLookUp: true }, (response) =>
      response.status === 204 ? undefined : new Order(response.json()),
    );
  }

  /** Renews the lease. `Refused` with the code `order_over` means that you must stop the work. */
  async heartbeat(order: Order, { signal }: Abortable = {}): Promise<void> {
    await this.sendOnOrder(order, "heartbeat", {}, { signal });
  }

  /** Ends an order. */
  async report(
    order: Order,
    { status, result, effect, undo }: Report,
    { signal }: Abortable = {},
  ): Promise<void> {
    await this.sendOnOrder(
      order,
      "report",
      { status, result, effect, undo } satisfies wire.ReportRequest,
      { signal },
    );
  }

  /** An order as the gate has it now, with its `status` and `result`. */
  async execution(id: string, { signal }: Abortable = {}): Promise<wire.Order> {
    return this.readOrder(id, { signal });
  }

  /** The entries of the audit log that match the filters of `GET /v1/audit/entries`. */
  async *audit(
    filters: Query = {},
    { signal }: Abortable = {},
  ): AsyncGenerator<wire.AuditEntry, void> {
    let query: Query = { limit: 1000, ...filters };
    do {
      const request = { method: "GET", path: "/v1/audit/entries", query, signal };
      const page = await this.transport.send(request, (response) => {
        const body = response.json();
        const entries = member(body, "entries", "array") as wire.AuditEntry[];
        return { entries, cursor: body.cursor as Query[string] | null };
      });
      yield* page.entries;
      query = { ...query, after: undefined, cursor: page.cursor ?? undefined };
    } while (query.cursor !== undefined);
  }

  /** Follows the audit log across nodes, after the `sequence` in `after` or from now. */
  async *tail(
    filters: Query = {},
    { signal, ...cursor }: Cursor & Abortable = {},
  ): AsyncGenerator<wire.AuditEntry, never> {
    const request = { method: "GET", path: "/v1/audit/checkpoint", signal };
    if ((cursor.after ?? null) === null) {
      cursor = await this.transport.send(request, ({ json, index }) => ({
        after: member(json(), "size", "number") - 1,
        seenIndex: index,
      }));
    }
    return yield* followAudit(this.transport, filters, cursor, signal);
  }

  /** Calls any other route, with the same failover and safe retries. */
  async request(
    method: "GET" | "POST" | "PUT" | "DELETE",
    path: string,
    { body, yaml, query, signal }: RequestOptions = {},
  ): Promise<JsonObject> {
    if (!/^\/[!-~]*$/.test(path)) throw new Misconfigured("expected a path such as /v1/freezes");
    const request: Request = { method, path, query, signal };
    if (method === "POST") request.key = randomKey();
    if (yaml !== undefined) request.headers = { "content-type": "application/yaml" };
    request.body = yaml ?? (body === undefined ? undefined : stringify(body));
    return this.transport.send(request, (response) =>
      response.status === 204 ? {} : (response.json() as JsonObject),
    );
  }

  /** Closes idle connections now instead of in a few seconds. The client stays usable. */
  close(): void {
    this.transport.connections.closeIdle();
  }

  /** @internal The intent in its current phase, and its order if the request has claimed it. */
  async sendSubmit(body: wire.SubmitRequest, options: Partial<Request>) {
    const request = { ...options, method: "POST", path: "/v1/intents", mayLookUp: true };
    const submitted = await this.transport
      .send({ ...request, body: JSON.stringify(body) }, readSubmitted)
      .catch((error: unknown) => this.#throwSpecific(error));
    const { intent, order, isEarlier } = submitted;
    if (order || !isEarlier) return submitted;
    const current = await this.intent(intent.id, { signal: options.signal }).catch(
      (error: unknown) => intent.rethrow(error),
    );
    return { ...submitted, intent: current };
  }

  /** @internal Needs no key: the gate answers a repeated heartbeat or report like the first. */
  async sendOnOrder(order: Order, verb: string, body: object, options: Partial<Request>) {
    const path = `${orderPath(order.id)}/${verb}`;
    const request = {
      method: "POST",
      path,
      body: stringify(body),
      token: order.token,
      isUrgent: true,
    };
    await this.transport.send({ ...options, ...request }, (response) =>
      identifier(response.json(), "execution_id", order.id),
    );
  }

  /** @internal */
  readIntent(id: string, options: Partial<Request>): Promise<Intent> {
    return this.transport.send({ ...options, method: "GET", path: intentPath(id) }, (response) => {
      const intent = new Intent(response.json(), response.endpoint, { index: response.index });
      if (intent.id !== id) throw new Malformed("the answer is about another intent");
      return intent;
    });
  }

  /** @internal */
  readOrder(id: string, options: Partial<Request>): Promise<wire.Order> {
    const request = { ...options, method: "GET", path: orderPath(id) };
    return this.transport.send(request, ({ json }) => readExecution(json(), id));
  }

  async #act(id: string, verb: string, body: object, signal: AbortSignal | undefined) {
    const request = {
      method: "POST",
      path: `${intentPath(id)}/${verb}`,
      body: stringify(body),
      signal,
    };
    const mayLookUp = verb === "approve" || verb === "revise";
    await this.transport.send({ ...request, key: randomKey(), mayLookUp }, ({ json }) => json());
    return this.intent(id, { signal });
  }

  async #whoAmI(signal: AbortSignal | undefined): Promise<string> {
    const request = { method: "GET", path: "/v1/agents/self", signal };
    return (this.#ownId ??= await this.transport.send(request, ({ json }) =>
      identifier(json(), "id"),
    ));
  }

  #batchItem(answer: Body, endpoint: string): Intent | GateError {
    const status = member(answer, "status", "number");
    if (isTemporary(status)) {
      return new Unavailable(`status ${status}: ${firstText(answer.message)}`);
    }
    return status >= 400 ? this.#specific(refusal(status, answer)) : new Intent(answer, endpoint);
  }

  #throwSpecific(error: unknown, intentId?: string): never {
    throw error instanceof Refused ? this.#specific(error, intentId) : error;
  }

  /** Some refusals have an error class of their own. */
  #specific(error: Refused, intentId?: string): GateError {
    const { status, code, body } = error;
    const isDuplicate = code === "duplicate_blocked" || code === "window_held";
    if (!isDuplicate && code !== "frozen" && status !== 410) return error;
    const first = firstText(body.duplicate_of, body.held_by);
    if (isDuplicate && IDENTIFIER.test(first)) intentId = first;
    const url = intentId && intentUrl(this.transport.endpoint, intentId);
    const Kind = isDuplicate ? Duplicate : code === "frozen" ? Frozen : Expired;
    const [why, rollback] = [firstText(body.message, body.block_reason), firstText(body.undone_by)];
    return new Kind(rollback ? `${why} (${undoneBy(rollback)})` : why, { intentId, url });
  }
}

function readSubmitted(response: Response) {
  // The order has a token, which must not stay in `Intent.raw`.
  const { order: claimed, ended: end, ...answer } = response.json();
  const intent = new Intent(answer, response.endpoint, { index: response.index });
  const order = claimed ? new Order(claimed, intent.id) : undefined;
  if (order?.runBy === "gate") throw new Malformed("the order is not for the caller");
  const hasJoined = answer.joined === true;
  const ended = end ? readEnded(end as Body, intent.id, response) : undefined;
  return { intent, order, ended, isEarlier: response.isReplay || hasJoined, hasJoined };
}

function readEnded(ended: Body, id: string, { endpoint, index }: Response): Intent {
  const orderId = ended.order ? identifier(ended.intent, "execution_id") : undefined;
  const order = orderId ? readExecution(ended.order, orderId) : undefined;
  const intent = new Intent(ended.intent, endpoint, { index, order });
  if (intent.id !== id) throw new Malformed("the outcome is that of another intent");
  return intent;
}

function stringify(body: unknown): string {
  return JSON.stringify(encode(body, "body"));
}

function intentPath(id: string): string {
  return `/v1/intents/${segment(id)}`;
}

function orderPath(id: string): string {
  return `/v1/executions/${segment(id)}`;
}

function segment(id: string): string {
  if (typeof id === "string" && IDENTIFIER.test(id)) return id;
  throw new Misconfigured("expected an id such as int_2c2846cac3071a90");
}
