// Which node a request asks next, and for how long. `sdk/contract/failover.json` has the scenarios.
//
// Invariant: a node's health only changes its place in the order. Every round can reach every node.

/** When an answer is this late, the other nodes are probed. */
export const SLOW_MS = 1_000;
export const PROBE_MS = 3_000;
const PROBE_PAUSE_MS = 1_000;
const PROBE_PAUSE_MS_MAX = 8_000;
const CONNECT_MS = 2_000;
const ATTEMPT_MS = 5_000;
/** The gate reads look-ups for up to five seconds before it commits. */
const LOOKUP_ATTEMPT_MS = 6_500;
/** In an election, a node keeps a request for five seconds. Without a majority, it does not. */
const ELECTION_SIGN_MS = 4_000;
const BACKOFF_MS = 50;
const BACKOFF_MS_MAX = 2_000;

/** What a node did last, from best to worst. */
const HEALTHS = ["up", "busy", "silent"] as const;
export type Health = (typeof HEALTHS)[number];

export class Node {
  readonly endpoint: string;
  health: Health = "up";
  probeAt = -Infinity;
  probePauseMs = PROBE_PAUSE_MS;

  constructor(endpoint: string) {
    this.endpoint = endpoint;
  }

  answered(): void {
    this.health = "up";
    this.probePauseMs = PROBE_PAUSE_MS;
  }

  failed(health: Health): void {
    if (this.health === "up") this.probeAt = performance.now() + this.probePauseMs;
    this.health = health;
  }
}

/** Only requests start probes, so an idle client sends nothing. */
export class Nodes {
  readonly #nodes: readonly Node[];
  readonly #probe: (endpoint: string) => Promise<Health>;

  constructor(endpoints: readonly string[], probe: (endpoint: string) => Promise<Health>) {
    this.#nodes = endpoints.map((endpoint) => new Node(endpoint));
    this.#probe = probe;
  }

  get best(): Node {
    return best(this.#nodes);
  }

  /** Each node once, and always the best of those that are left. */
  *round(): Generator<Node> {
    this.probeFailed();
    const left = new Set(this.#nodes);
    while (left.size > 0) {
      const node = best([...left]);
      left.delete(node);
      yield node;
    }
  }

  probeFailed(): void {
    if (this.#nodes.length === 1) return;
    for (const node of this.#nodes) if (node.health !== "up") void this.#check(node);
  }

  /** Finds the next node in advance, so that several silent ones cost the time of one. */
  probeOthers(slow: Node): void {
    for (const node of this.#nodes) if (node.endpoint !== slow.endpoint) void this.#check(node);
  }

  async #check(node: Node): Promise<void> {
    if (performance.now() < node.probeAt) return;
    node.probeAt = Infinity;
    node.health = await this.#probe(node.endpoint).catch(() => "silent" as const);
    // Only an answer to a request resets the pause: a ready node may still fail requests.
    node.probePauseMs = Math.min(2 * node.probePauseMs, PROBE_PAUSE_MS_MAX);
    node.probeAt = performance.now() + node.probePauseMs;
  }
}

export interface Limits {
  started: number;
  timeoutMs: number;
  /** The timeout while the cluster may be electing a leader. */
  timeoutMsMax: number;
  nodes: number;
  waitMs: number;
  mayLookUp: boolean;
}

/** The time limits of one request. A slow node or link gets more time in each round. */
export class Schedule {
  connectMs: number;
  readonly #limits: Limits;
  #ends: number;
  #sentAt = Infinity;
  #backoffMs = BACKOFF_MS;
  #patienceMs: number;

  constructor(limits: Limits) {
    const { started, timeoutMs, timeoutMsMax, nodes, waitMs, mayLookUp } = limits;
    this.#limits = limits;
    this.#ends = started + waitMs + timeoutMs;
    this.connectMs = nodes > 1 ? CONNECT_MS : ATTEMPT_MS;
    // Silent nodes must leave time for the others.
    const hasTime = timeoutMsMax >= LOOKUP_ATTEMPT_MS * Math.min(nodes, 2);
    this.#patienceMs =
      mayLookUp && hasTime ? LOOKUP_ATTEMPT_MS : Math.min(ATTEMPT_MS, timeoutMsMax / nodes);
  }

  get leftMs(): number {
    return this.#ends - performance.now();
  }

  get attemptMs(): number {
    return Math.min(this.leftMs, this.#patienceMs + this.#limits.waitMs);
  }

  connected(): void {
    this.#sentAt = performance.now();
  }

  /** Ends an attempt. If the node may be waiting for a new leader, so does the request. */
  failed(): void {
    const { started, timeoutMs, timeoutMsMax, waitMs } = this.#limits;
    const now = performance.now();
    if (now - this.#sentAt >= ELECTION_SIGN_MS) {
      this.#ends = Math.max(this.#ends, Math.min(now + timeoutMs, started + waitMs + timeoutMsMax));
    }
    this.#sentAt = Infinity;
  }

  /** Returns the pause before it. */
  nextRound(retryAfterMs: number): number {
    const pauseMs = Math.max(retryAfterMs, this.#backoffMs * (0.5 + Math.random() / 2));
    this.#backoffMs = Math.min(2 * this.#backoffMs, BACKOFF_MS_MAX);
    this.#patienceMs *= 2;
    this.connectMs = Math.min(2 * this.connectMs, ATTEMPT_MS);
    return Math.min(pauseMs, Math.ceil(this.leftMs));
  }
}

function best(nodes: readonly Node[]): Node {
  const rank = (node: Node) => HEALTHS.indexOf(node.health);
  return nodes.reduce((first, node) => (rank(node) < rank(first) ? node : first));
}
