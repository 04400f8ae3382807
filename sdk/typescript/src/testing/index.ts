// A real `qgate dev` on free ports of this machine, for tests with any test runner.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, open, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Intent } from "../client/models.js";
import { Misconfigured } from "../errors.js";
import { Gate, type GateOptions } from "../gate.js";
import { endsWithin, sleep } from "../waiting.js";
import { reservePorts } from "./ports.js";

const DEADLINE_MS = 60_000;

export interface DevGateOptions {
  /** YAML text, or the file URL of a directory. Without policies, every intent is held. */
  policies?: string | URL;
  /** The size of the cluster. The default is 1. */
  nodes?: number;
  /** More arguments for `qgate dev`, such as `--tls`. */
  args?: readonly string[];
  /** More variables for the gate's processes. */
  env?: Readonly<Record<string, string>>;
  /** The default is `QGATE_BIN`, or else `qgate` on the `PATH`. */
  binary?: string;
}

export type Role = "agent" | "reviewer" | "admin" | "auditor";

/** The file that `qgate dev` writes when it is ready. */
type State = Record<`${Exclude<Role, "reviewer">}_key`, string> & {
  nodes: { id: number; pid: number; http: string }[];
  reviewer_keys: [string, ...string[]];
  ca_file?: string | null;
};

export class DevGate {
  /** The URL of each node. Node `n` answers at `endpoints[n - 1]`. */
  readonly endpoints: readonly string[];
  readonly keys: Readonly<Record<Role, string>>;
  /** The variables with which `new Gate()` in another process is this gate's agent. */
  readonly env: Readonly<Record<string, string>>;
  readonly agent: Gate;
  readonly reviewer: Gate;
  readonly admin: Gate;
  /** Stops all nodes, and deletes their data. */
  readonly close: () => Promise<void>;
  readonly #pids: Map<number, number>;
  readonly #ca: Buffer | undefined;

  private constructor(state: State, ca: Buffer | undefined, close: () => Promise<void>) {
    const { agent_key: agent, admin_key: admin, auditor_key: auditor, ca_file } = state;
    this.endpoints = state.nodes.map((node) => node.http);
    this.keys = { agent, admin, auditor, reviewer: state.reviewer_keys[0] };
    this.env = {
      QGATE_ENDPOINT: this.endpoints.join(),
      QGATE_API_KEY: agent,
      ...(ca_file && { QGATE_CA_FILE: ca_file }),
    };
    this.close = close;
    this.#pids = new Map(state.nodes.map(({ id, pid }) => [id, pid]));
    this.#ca = ca;
    this.agent = this.client("agent");
    this.reviewer = this.client("reviewer");
    this.admin = this.client("admin");
  }

  /** Resolves when the gate answers. Call `close` when the tests have ended. */
  static async start(options: DevGateOptions = {}): Promise<DevGate> {
    const { nodes = 1, args = [], binary = process.env.QGATE_BIN || "qgate" } = options;
    const ports = await reservePorts(nodes);
    const directory = await mkdtemp(join(tmpdir(), "qgate-"));
    let child: ChildProcess | undefined;
    const terminate = () => child?.kill();
    process.once("exit", terminate);
    const close = async () => {
      process.off("exit", terminate);
      if (child) await stop(child);
      ports.release();
      await rm(directory, { recursive: true, force: true });
    };
    try {
      const [data, log] = [join(directory, "data"), join(directory, "dev.log")];
      const command = [
        "dev",
        "--data",
        data,
        "--nodes",
        `${nodes}`,
        "--base-port",
        `${ports.base}`,
      ];
      command.push(...(await policyArguments(options.policies, directory)), ...args);
      child = await launch(binary, command, options.env, log);
      const state = await readState(child, join(data, "dev.json"), log);
      return new DevGate(state, state.ca_file ? await readFile(state.ca_file) : undefined, close);
    } catch (error) {
      await close();
      throw error;
    }
  }

  /** A new client with the API key of this role. By default it has one tenant. */
  client(role: Role = "agent", options: GateOptions = {}): Gate {
    return new Gate({
      endpoint: this.endpoints,
      apiKey: this.keys[role],
      ca: this.#ca,
      requireScope: false,
      ...options,
    });
  }

  /** The held intents, oldest first, as soon as there are at least `count`. */
  held(count = 1): Promise<Intent[]> {
    return poll(`${count} held intents`, async () => {
      const found: Intent[] = [];
      for await (const intent of this.reviewer.intents({ phase: "held" })) found.unshift(intent);
      return found.length >= count ? found : undefined;
    });
  }

  /** The id of the leader. */
  leader(): Promise<number> {
    return poll("a leader", async () => {
      const { leader_id: id } = await this.admin.request("GET", "/v1/cluster");
      return typeof id === "number" && this.#pids.has(id) ? id : undefined;
    });
  }

  /** Kills one node as a crash would. */
  kill(node: number): void {
    const pid = this.#pids.get(node);
    if (pid === undefined) throw new Misconfigured(`node ${node} is not running`);
    this.#pids.delete(node);
    process.kill(pid, "SIGKILL");
  }
}

async function policyArguments(policies: string | URL | undefined, directory: string) {
  if (policies === undefined) return [];
  if (typeof policies !== "string") return ["--policies", fileURLToPath(policies)];
  const folder = join(directory, "policies");
  await mkdir(folder);
  await writeFile(join(folder, "policies.yaml"), policies);
  return ["--policies", folder];
}

async function launch(binary: string, command: string[], more: DevGateOptions["env"], log: string) {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("QGATE_"));
  // A test decides when policies change.
  const env = { ...Object.fromEntries(inherited), QGATE_DEV_NO_WATCH: "true", ...more };
  const errors = await open(log, "w");
  try {
    // Its standard output has the API keys.
    const child = spawn(binary, command, { env, stdio: ["ignore", "ignore", errors.fd] });
    await once(child, "spawn");
    child.unref();
    return child;
  } catch (cause) {
    throw new Misconfigured("qgate was not found: put it on the PATH, or set QGATE_BIN to it", {
      cause,
    });
  } finally {
    await errors.close();
  }
}

function readState(child: ChildProcess, path: string, log: string): Promise<State> {
  return poll("`qgate dev` to start", async () => {
    if (hasEnded(child)) {
      throw new Error(`\`qgate dev\` did not start:\n${await readFile(log, "utf8")}`);
    }
    return existsSync(path) ? (JSON.parse(await readFile(path, "utf8")) as State) : undefined;
  });
}

async function stop(child: ChildProcess): Promise<void> {
  if (hasEnded(child)) return;
  const ended = once(child, "exit");
  child.kill();
  if (!(await endsWithin(ended, DEADLINE_MS))) child.kill("SIGKILL");
}

function hasEnded(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}

async function poll<T>(what: string, read: () => Promise<T | undefined>): Promise<T> {
  const deadline = performance.now() + DEADLINE_MS;
  while (performance.now() < deadline) {
    const found = await read();
    if (found !== undefined) return found;
    await sleep(20);
  }
  throw new Error(`waited ${DEADLINE_MS / 1000} seconds for ${what}`);
}
