// Real nodes on loopback, as `qgate dev` starts them from QGATE_BIN, and requests to them.
//
// Invariant: every process that is started here is ended here, by its id.

import { execFileSync, spawn } from "node:child_process";
import { randomInt, randomUUID } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";

export const ROOT = process.env.QGATE_ROOT ?? fileURLToPath(new URL("../../..", import.meta.url));
export const DEADLINE_MS = 180_000;
const BATCH_LINES_MAX = 1_000;

/** A policy that holds every intent for one approval. */
export const HOLD_ALL = `gates:
  - name: everything
    resource: "*"
    policies:
      - require_approval: always
`;

/** Returns the first true value of `probe`. */
export async function until(what, probe) {
    const ends = Date.now() + DEADLINE_MS;
    for (;;) {
        const found = await probe();
        if (found) return found;
        if (Date.now() > ends) throw new Error(`timed out waiting for ${what}`);
        await pause(50);
    }
}

/** A file of tests/fixtures/incident. */
export function incident(name) {
    return JSON.parse(fs.readFileSync(path.join(ROOT, "tests/fixtures/incident", name), "utf8"));
}

/**
 * Starts a gate that ends with the test `t`; without `t`, call `stop`. `policy` is the text of one
 * gate file; without it the example policies apply.
 */
export async function startGate(t, { nodes = 1, policy, bin = process.env.QGATE_BIN } = {}) {
    if (!bin) throw new Error("name the qgate binary in QGATE_BIN");
    const gate = new Gate(bin);
    t?.after(() => gate.stop());
    await gate.launch(nodes, policy);
    return gate;
}

class Gate {
    #groups = [];
    /** Each has `id`, `http`, `pid` and `config`. */
    nodes = [];

    constructor(bin) {
        this.bin = bin;
        this.home = fs.mkdtempSync(path.join(os.tmpdir(), "qgate-browser-"));
        process.on("exit", this.#end);
    }

    async launch(count, policy) {
        let policies = path.join(ROOT, "examples/policies");
        if (policy !== undefined) {
            policies = fs.mkdtempSync(path.join(this.home, "policies-"));
            fs.writeFileSync(path.join(policies, "gates.yaml"), policy);
        }
        const data = path.join(this.home, "dev"), file = path.join(data, "dev.json");
        const launcher = this.#spawn(["dev", "--data", data, "--policies", policies,
            "--nodes", count, "--base-port", await freePorts(10 * count)]);
        await until("the gate", () => this.#runs(launcher) && fs.existsSync(file));
        const found = JSON.parse(fs.readFileSync(file, "utf8"));
        this.nodes = found.nodes;
        this.url = this.nodes[0].http;
        this.keys = {
            admin: found.admin_key, agent: found.agent_key, auditor: found.auditor_key,
            reviewer: found.reviewer_keys[0], reviewers: found.reviewer_keys,
        };
    }

    /** The nodes end first: until then they write to their directories. */
    async stop() {
        await Promise.all(this.nodes.map((_, at) => this.kill(at)));
        this.#end();
    }

    /** Never throws: a hook that does keeps later ones from ending their servers. */
    #end = () => {
        process.off("exit", this.#end);
        for (const child of this.#groups.splice(0)) signal(-child.pid);
        try {
            fs.rmSync(this.home, { recursive: true, force: true });
        } catch (error) {
            console.warn(`${this.home} is left: ${error.message}`);
        }
    };

    /** Kills the node at this place of `nodes`, as a power cut would. */
    async kill(at) {
        const node = this.nodes[at];
        if (node.isDown) return;
        signal(node.pid);
        node.isDown = true;
        await until(`node ${node.id} to end`, () => !signal(node.pid, 0));
    }

    /** Starts a killed node again, and waits until it serves. */
    async start(at) {
        const node = this.nodes[at];
        const child = this.#spawn(["serve", "--config", node.config]);
        Object.assign(node, { pid: child.pid, isDown: false });
        const isReady = () => fetch(`${node.http}/readyz`).then(({ ok }) => ok, () => false);
        await until(`node ${node.id} to be ready`, () => this.#runs(child) && isReady());
    }

    /** Replaces a gate of one node with a new cluster that has its data and its address. */
    async restore() {
        const [old] = this.nodes, folder = path.dirname(old.config), home = fs.mkdtempSync(`${folder}-`);
        await this.kill(0);
        const id = old.id + 1, config = path.join(home, "node.yaml");
        fs.writeFileSync(config, JSON.stringify({
            node: { id }, data_dir: "data", data_key_file: path.join(folder, "../data.key"),
            http: { listen: new URL(old.http).host },
        }));
        const from = ["--from", path.join(folder, "data"), "--by", "Ada", "--reason", "a test"];
        execFileSync(this.bin, ["cluster", "force-new", "--config", config, ...from], { stdio: "pipe" });
        this.nodes = [{ ...old, id, config }];
        await this.start(0);
    }

    /** Restarts all nodes; `change(text, node)` returns the new content of each configuration. */
    async reconfigure(change) {
        await Promise.all(this.nodes.map((_, at) => this.kill(at)));
        for (const node of this.nodes) {
            fs.writeFileSync(node.config, change(fs.readFileSync(node.config, "utf8"), node));
        }
        await Promise.all(this.nodes.map((_, at) => this.start(at)));
    }

    /**
     * Sends a request to a running node, as the admin unless `key` is given; a text is sent as it
     * is. Returns `{status, body}`, and retries while there is no leader.
     */
    async send(method, target, body, { key = this.keys.admin, node, type } = {}) {
        const { http } = this.nodes[node] ?? this.nodes.find(({ isDown }) => !isDown);
        const isText = typeof body === "string";
        const headers = { Authorization: `Bearer ${key}` };
        if (body !== undefined) {
            headers["Content-Type"] = type ?? (isText ? "application/yaml" : "application/json");
        }
        if (method === "POST" && !isText) headers["Idempotency-Key"] = randomUUID();
        const request = { method, headers, body: isText ? body : JSON.stringify(body) };
        return until(`an answer to ${method} ${target}`, async () => {
            const answer = await fetch(http + target, request);
            const text = await answer.text();
            const isJson = answer.headers.get("Content-Type")?.startsWith("application/json");
            const { status } = answer;
            return status !== 503 && { status, body: isJson && text ? JSON.parse(text) : text };
        });
    }

    /** The body of an answer that has to be a success. */
    async ask(method, target, body, options) {
        const { status, body: answer } = await this.send(method, target, body, options);
        if (status < 300) return answer;
        throw new Error(`${method} ${target}: ${status} ${JSON.stringify(answer)}`);
    }

    /** Submits an intent as the agent, and returns its id. */
    async submit(intent, key = this.keys.agent) {
        return (await this.ask("POST", "/v1/intents", intent, { key })).intentId;
    }

    /** The same for many, in batches. */
    async submitAll(intents, key = this.keys.agent) {
        const ids = [];
        for (let from = 0; from < intents.length; from += BATCH_LINES_MAX) {
            const lines = intents.slice(from, from + BATCH_LINES_MAX).map((one) => JSON.stringify(one));
            const options = { key, type: "application/x-ndjson" };
            const text = await this.ask("POST", "/v1/intents/batch", lines.join("\n"), options);
            for (const line of text.trim().split("\n")) {
                const { status, intentId } = JSON.parse(line);
                if (status !== 200) throw new Error(`a line of the batch was refused: ${line}`);
                ids.push(intentId);
            }
        }
        return ids;
    }

    /** Registers a principal; returns `{id, name, key}`. */
    async register(name, role = "agent", more = {}) {
        const made = await this.ask("POST", "/v1/agents/register", { name, role, ...more });
        return { id: made.agent_id, name, key: made.apiKey };
    }

    intent(id) {
        return this.ask("GET", `/v1/intents/${id}`);
    }

    /** Waits until an intent is in a phase, and returns it. */
    reaches(id, phase) {
        return until(`${id} to be ${phase}`, async () => {
            const found = await this.intent(id);
            return found.phase === phase && found;
        });
    }

    /** Waits until the gate has tried to read the target of an intent, and returns the diff. */
    previewed(id) {
        return until(`the preview of ${id}`, async () => {
            const diff = await this.ask("GET", `/v1/intents/${id}/diff`);
            return diff.state !== "pending" && diff;
        });
    }

    #spawn(words) {
        const log = path.join(this.home, `process-${this.#groups.length}.log`);
        const file = fs.openSync(log, "w");
        const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("QGATE_"));
        const child = spawn(this.bin, words.map(String),
            { detached: true, stdio: ["ignore", file, file], env: Object.fromEntries(inherited) });
        fs.closeSync(file);
        child.unref();
        this.#groups.push(child);
        return Object.assign(child, { log });
    }

    #runs(child) {
        if (child.exitCode === null && child.signalCode === null) return true;
        throw new Error(`qgate has ended:\n${fs.readFileSync(child.log, "utf8").slice(-3_000)}`);
    }
}

// An interrupted run ends its nodes too.
for (const name of ["SIGINT", "SIGTERM"]) process.on(name, () => process.exit(1));

/** Whether the process, or group, was there. */
function signal(pid, name = "SIGKILL") {
    try {
        return process.kill(pid, name);
    } catch (error) {
        if (error.code === "ESRCH") return false;
        throw error;
    }
}

/** The first of a row of free ports, below those that the system hands out. */
export function freePorts(count) {
    const isFree = async (port) => {
        const server = net.createServer().listen(port, "127.0.0.1");
        const listens = await once(server, "listening").then(() => true, () => false);
        if (listens) await once(server.close(), "close");
        return listens;
    };
    return until("free ports", async () => {
        // Browsers and fetch() refuse some ports, of which the highest is 10080.
        const first = randomInt(11_000, 14_000);
        const free = await Promise.all(Array.from({ length: count }, (_, at) => isFree(first + at)));
        return free.every(Boolean) && first;
    });
}
