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
import { type Access, checkMs, type ClientOptions, type Logger, readAccess } from "./settings.js";
import { Slots } from "./slots.js";

const BODY_BYTES_MAX = 16 * 1024 * 1024;
const CONNECTIONS_MAX = 8;
const URGENT_CONNECTIONS_MAX = 4;
const TIMEOUT_MS_MAX = 24 * 3600 * 1000;
const ATTEMPT_MS = 5_000;
/** The gate reads look-ups for up to five seconds before it commits. */
const LOOKUP_ATTEMPT_MS = 6_500;
const BACKOFF_MS_MAX = 2_000;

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
  readonly maxOutageMs: number;
  readonly logger: Logger;
  readonly connections: Connections;
  readonly #options: ClientOptions;
  readonly #slots = new Slots(CONNECTIONS_MAX);
  readonly #urgentSlots = new Slots(URGENT_CONNECTIONS_MAX);
  #access: Access | undefined;
  #preferred = 0;
  #answeredAt = 0;

  constructor(options: ClientOptions) {
    this.#options = { ...options };
    this.timeoutMs = checkMs("timeoutMs", options.timeoutMs ?? 15_000, 1, TIMEOUT_MS_MAX);
    this.maxOutageMs = checkMs("maxOutageMs", options.maxOutageMs ?? 300_000);
    this.logger = options.logger ?? console;
    this.connections = new Connections(options.httpAgent);
  }

  /** Read late, so that a module can create its client before the environment is loaded. */
  get access(): Access {
    return (this.#access ??= readAccess(this.#options));
  }

  /** The node that is asked first. */
  get endpoint(): string {
    return this.access.endpoints[this.#preferred] as string;
  }

  /** What `read` makes of the first usable answer. It throws `Malformed` for other answers. */
  async send<T>(request: Request, read: (response: Response) => T): Promise<T> {
    const started = performance.now();
    const send = () =>
      // Time in the queue counts only while the gate answers nobody.
      this.#failOver(request, Math.max(started, this.#answeredAt), async (answer, endpoint) =>
        read(await checked(answer, endpoint)),
      );
    if (request.waitMs) return send();
    const slots = request.isUrgent ? this.#urgentSlots : this.#slots;
    return abortable(slots.use(send), request.signal);
  }

  /** Opens a stream of server-sent events. The caller has to destroy it. */
  openStream(request: Request): Promise<IncomingMessage> {
    return this.#failOver(request, performance.now(), async (answer, endpoint) => {
      const isStream = answer.headers["content-type"]?.includes("text/event-stream");
      if (answer.statusCode === 200 && isStream) return answer;
      await checked(answer, endpoint);
      throw new Malformed("the answer is no event stream");
    });
  }

  /** Makes the next node the first to be asked, if `endpoint` still is. */
  passOver(endpoint: string): void {
    if (endpoint !== this.endpoint) return;
    this.#preferred = (this.#preferred + 1) % this.access.endpoints.length;
  }

  async #failOver<T>(
    request: Request,
    started: number,
    read: (answer: IncomingMessage, endpoint: string) => Promise<T>,
  ): Promise<T> {
    const { endpoints, ca } = this.access;
    const { method, signal, waitMs = 0, isBackground = false } = request;
    const { target, headers, body } = await this.#prepare(request);
    const left = () => started + this.timeoutMs + waitMs - performance.now();
    let lacksArchive = false;
    const failures = new Map<string, string>();
    for (let round = 0; left() > 0; round++) {
      let pauseMs = Math.min(50 * 2 ** round, BACKOFF_MS_MAX) * (0.5 + Math.random() / 2);
      const first = this.#preferred;
      for (const endpoint of [...endpoints.slice(first), ...endpoints.slice(0, first)]) {
        signal?.throwIfAborted();
        if (left() <= 0) break;
        request.beforeAttempt?.();
        const attempt = new AbortController();
        const patienceMs = Math.min(left(), this.#patienceMs(request) * 2 ** round + waitMs);
        const timer = setTimeout(() => attempt.abort(), patienceMs).unref();
        const forget = onAbort(signal, () => attempt.abort());
        try {
          const exchange = { url: endpoint + target, method, headers, body, ca, isBackground };
          const answer = await this.connections.open({ ...exchange, signal: attempt.signal });
          const result = await read(answer, endpoint);
          this.#answeredAt = performance.now();
          return result;
        } catch (error) {
          if (error instanceof Refused) {
            this.#answeredAt = performance.now();
            throw error;
          }
          signal?.throwIfAborted();
          lacksArchive ||= error instanceof Busy && error.message.endsWith(" archive_unavailable");
          if (error instanceof Busy) pauseMs = Math.max(pauseMs, error.retryAfterMs);
          const { message, code } = error as NodeJS.ErrnoException;
          failures.set(endpoint, firstText(message, code));
          this.passOver(endpoint);
        } finally {
          clearTimeout(timer);
          forget();
        }
      }
      await sleep(Math.min(pauseMs, Math.ceil(left())), signal, isBackground);
    }
    const found = [...failures].map(([endpoint, failure]) => `${endpoint}: ${failure}`);
    const detail = found.join("; ") || "no answer in time, also to earlier requests";
    throw lacksArchive ? new ArchiveUnavailable(detail) : new Unavailable(detail);
  }

  async #prepare(request: Request) {
    const body = request.body === undefined ? undefined : Buffer.from(request.body);
    if (body && body.length > BODY_BYTES_MAX) {
      throw new Unencodable(`${body.length} bytes are more than a request's 16 MiB`);
    }
    const traceparent = request.isShared ? undefined : await activeTraceparent();
    const headers = {
      authorization: `Bearer ${request.token ?? this.access.apiKey}`,
      "user-agent": "quorum-gate-sdk",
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

  /** A node's time in the first round. One silent node must leave time for the others. */
  #patienceMs({ mayLookUp }: Request): number {
    const nodes = this.access.endpoints.length;
    const hasTime = this.timeoutMs >= LOOKUP_ATTEMPT_MS * Math.min(nodes, 2);
    return mayLookUp && hasTime ? LOOKUP_ATTEMPT_MS : Math.min(ATTEMPT_MS, this.timeoutMs / nodes);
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
