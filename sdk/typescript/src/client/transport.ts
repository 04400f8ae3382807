// Requests with failover, within one deadline and over a bounded number of connections.
//
// Invariant: every attempt of a request has the same bytes and the same `Idempotency-Key`.

import { createHash, randomBytes } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { ArchiveUnavailable, Misconfigured, Refused, Unavailable, Unencodable } from "../errors.js";
import { activeTraceparent } from "../tracing.js";
import { type Abortable, abortable, onAbort, sleep } from "../waiting.js";
import { type Body, firstText, isTemporary, Malformed, readObject, refusal } from "./answers.js";
import { Connections, readText } from "./exchange.js";
import { type Health, type Node, Nodes, PROBE_MS, Schedule, SLOW_MS } from "./failover.js";
import { type Access, checkMs, type ClientOptions, type Logger, readAccess } from "./settings.js";
import { Slots } from "./slots.js";

const BODY_BYTES_MAX = 16 * 1024 * 1024;
const CONNECTIONS_MAX = 8;
const URGENT_CONNECTIONS_MAX = 4;
const TIMEOUT_MS = 15_000;
/** With the profile `global`, an election takes up to 20 seconds, and each split vote 10 more. */
const ELECTION_TIMEOUT_MS = 45_000;
const TIMEOUT_MS_MAX = 24 * 3600 * 1000;
const WARNING_PAUSE_MS = 60_000;
const USER_AGENT = { "user-agent": "quorum-gate-sdk" };

export type Query = Readonly<Record<string, string | number | boolean | undefined>>;

export interface Request extends Abortable {
  method: string;
  path: string;
  query?: Query;
  body?: string;
  headers?: Record<string, string>;
  /** The `Idempotency-Key`. */
  key?: string;
  /** Sent instead of the API key. */
  token?: string;
  /** How long the gate may keep the request open. A long poll has a connection of its own. */
  waitMs?: number;
  /** Heartbeats and reports must not queue behind new calls. */
  isUrgent?: boolean;
  /** Whether the process may exit during the request. */
  isBackground?: boolean;
  /** The request serves many calls, and so belongs to the trace of none. */
  isShared?: boolean;
  /** Policy judges the request, and the gate may read look-ups before it answers. */
  mayLookUp?: boolean;
  /** Called before each attempt. If it throws, no further attempt is made. */
  beforeAttempt?: () => void;
  /** Called when an attempt has a connection, so that the node may receive it. */
  onSend?: () => void;
}

export interface Response {
  status: number;
  isReplay: boolean;
  /** The log index that the answer reflects. */
  index: number | undefined;
  text: string;
  endpoint: string;
  json: () => Body;
}

/** The node asks to try again, perhaps elsewhere. */
class Busy extends Error {
  readonly retryAfterMs: number;

  constructor(answer: IncomingMessage, text: string) {
    const code = /"(?:code|error)":\s*"(\w{1,64})"/.exec(text)?.[1] ?? "";
    super(`status ${answer.statusCode} ${code}`.trim());
    this.retryAfterMs = (Number(answer.headers["retry-after"]) || 0) * 1000;
  }
}

export function randomKey(): string {
  return randomBytes(16).toString("hex");
}

/** A caller's key as an `Idempotency-Key`, which takes 1 to 255 visible ASCII characters. */
export function headerKey(key: string): string {
  if (typeof key !== "string" || !key || !key.isWellFormed()) {
    throw new Misconfigured("a key must be a string of valid Unicode that is not empty");
  }
  if (/^[!-~]{1,255}$/.test(key)) return key;
  return `sha256:${createHash("sha256").update(key).digest("hex")}`;
}

export class Transport {
  readonly timeoutMs: number;
  /** The timeout while the cluster may be electing a leader. */
  readonly timeoutMsMax: number;
  readonly maxOutageMs: number;
  readonly logger: Logger;
  readonly connections: Connections;
  readonly #options: ClientOptions;
  readonly #slots = new Slots(CONNECTIONS_MAX);
  readonly #urgentSlots = new Slots(URGENT_CONNECTIONS_MAX);
  #access: Access | undefined;
  #nodes: Nodes | undefined;
  #warnedAt = -Infinity;
  #answeredAt = 0;

  constructor(options: ClientOptions) {
    this.#options = { ...options };
    this.timeoutMs = checkMs("timeoutMs", options.timeoutMs ?? TIMEOUT_MS, 1, TIMEOUT_MS_MAX);
    this.timeoutMsMax = options.timeoutMs ?? ELECTION_TIMEOUT_MS;
    this.maxOutageMs = checkMs("maxOutageMs", options.maxOutageMs ?? 300_000);
    this.logger = options.logger ?? console;
    this.connections = new Connections(options.httpAgent);
  }

  /** Read late, so that a module can create its client before the environment is loaded. */
  get access(): Access {
    return (this.#access ??= readAccess(this.#options));
  }

  get nodes(): Nodes {
    return (this.#nodes ??= new Nodes(this.access.endpoints, (endpoint) => this.#probe(endpoint)));
  }

  /** The node that is asked first. */
  get endpoint(): string {
    return this.nodes.best.endpoint;
  }

  /** What `read` makes of the first usable answer. It throws `Malformed` for other answers. */
  async send<T>(request: Request, read: (response: Response) => T): Promise<T> {
    const started = performance.now();
    const send = () =>
      // Time in the queue counts only while the gate answers nobody.
      this.#failOver(request, Math.max(started, this.#answeredAt), async (answer, node) =>
        read(await checked(answer, node.endpoint)),
      );
    if (request.waitMs) return send();
    const slots = request.isUrgent ? this.#urgentSlots : this.#slots;
    return abortable(slots.use(send), request.signal);
  }

  /** Opens a stream of server-sent events. The caller has to destroy it. */
  openStream(request: Request): Promise<{ stream: IncomingMessage; node: Node }> {
    return this.#failOver(request, performance.now(), async (answer, node) => {
      const isStream = answer.headers["content-type"]?.includes("text/event-stream");
      if (answer.statusCode === 200 && isStream) return { stream: answer, node };
      await checked(answer, node.endpoint);
      throw new Malformed("the answer is no event stream");
    });
  }

  async #failOver<T>(
    request: Request,
    started: number,
    read: (answer: IncomingMessage, node: Node) => Promise<T>,
  ): Promise<T> {
    const { timeoutMs, timeoutMsMax } = this;
    const { endpoints, ca } = this.access;
    const { method, signal, waitMs = 0, isBackground = false, mayLookUp = false } = request;
    const { target, headers, body } = await this.#prepare(request);
    const nodes = endpoints.length;
    const schedule = new Schedule({ started, timeoutMs, timeoutMsMax, nodes, waitMs, mayLookUp });
    const onConnect = () => {
      schedule.connected();
      request.onSend?.();
    };
    const failures = new Map<string, string>();
    let [found, lacksArchive] = ["", false];
    while (schedule.leftMs > 0) {
      let retryAfterMs = 0;
      for (const node of this.nodes.round()) {
        signal?.throwIfAborted();
        if (schedule.leftMs <= 0) break;
        request.beforeAttempt?.();
        const attempt = new AbortController();
        const timer = setTimeout(() => attempt.abort(), schedule.attemptMs).unref();
        const slow = setTimeout(() => this.nodes.probeOthers(node), waitMs + SLOW_MS).unref();
        const forget = onAbort(signal, () => attempt.abort());
        try {
          const exchange = { url: node.endpoint + target, method, headers, body, ca, isBackground };
          const limits = { signal: attempt.signal, connectMs: schedule.connectMs, onConnect };
          const result = await read(await this.connections.open({ ...exchange, ...limits }), node);
          this.#answered(node);
          return result;
        } catch (error) {
          if (error instanceof Refused) {
            this.#answered(node);
            throw error;
          }
          signal?.throwIfAborted();
          lacksArchive ||= error instanceof Busy && error.message.endsWith(" archive_unavailable");
          if (error instanceof Busy) retryAfterMs = Math.max(retryAfterMs, error.retryAfterMs);
          const { message, code } = error as NodeJS.ErrnoException;
          failures.set(node.endpoint, firstText(message, code));
          schedule.failed();
          node.failed(error instanceof Busy ? "busy" : "silent");
        } finally {
          clearTimeout(timer);
          clearTimeout(slow);
          forget();
        }
      }
      found = [...failures].map(([endpoint, failure]) => `${endpoint}: ${failure}`).join("; ");
      const pauseMs = schedule.nextRound(retryAfterMs);
      if (pauseMs > 0 && performance.now() + pauseMs > started + SLOW_MS) this.#warn(found);
      await sleep(pauseMs, signal, isBackground);
    }
    const detail = found || "no answer in time, also to earlier requests";
    throw lacksArchive ? new ArchiveUnavailable(detail) : new Unavailable(detail);
  }

  #answered(node: Node): void {
    node.answered();
    this.#answeredAt = performance.now();
  }

  #warn(failures: string): void {
    if (performance.now() - this.#warnedAt < WARNING_PAUSE_MS) return;
    this.#warnedAt = performance.now();
    this.logger.warn(`The gate is unavailable (${failures}). Retrying.`);
  }

  async #probe(endpoint: string): Promise<Health> {
    const probe = new AbortController();
    setTimeout(() => probe.abort(), PROBE_MS).unref();
    const answer = await this.connections.open({
      url: `${endpoint}/readyz`,
      method: "GET",
      headers: USER_AGENT,
      body: undefined,
      ca: this.access.ca,
      signal: probe.signal,
      connectMs: PROBE_MS,
      isBackground: true,
    });
    answer.destroy();
    // A proxy in front of the node may refuse this route, and still pass requests on.
    return isTemporary(answer.statusCode ?? 0) ? "busy" : "up";
  }

  async #prepare(request: Request) {
    const body = request.body === undefined ? undefined : Buffer.from(request.body);
    if (body && body.length > BODY_BYTES_MAX) {
      throw new Unencodable(`${body.length} bytes are more than a request's 16 MiB`);
    }
    const traceparent = request.isShared ? undefined : await activeTraceparent();
    const headers = {
      authorization: `Bearer ${request.token ?? this.access.apiKey}`,
      ...USER_AGENT,
      ...(body && { "content-type": "application/json", "content-length": `${body.length}` }),
      ...(request.key && { "idempotency-key": request.key }),
      ...(traceparent && { traceparent }),
      ...request.headers,
    };
    const query = new URLSearchParams();
    for (const [name, value] of Object.entries(request.query ?? {})) {
      if (value !== undefined) query.set(name, String(value));
    }
    const target = query.size > 0 ? `${request.path}?${query.toString()}` : request.path;
    return { target, headers, body };
  }
}

async function checked(answer: IncomingMessage, endpoint: string): Promise<Response> {
  const status = answer.statusCode ?? 0;
  const text = await readText(answer);
  if (isTemporary(status)) throw new Busy(answer, text);
  if (status >= 400) throw refusal(status, readObject(text));
  if (status >= 300) throw new Malformed(`status ${status}; redirects are not followed`);
  const isReplay = answer.headers["idempotency-replayed"] === "true";
  const index = Number(answer.headers["gate-index"]) || undefined;
  return { status, isReplay, index, text, endpoint, json: () => readObject(text) };
}
