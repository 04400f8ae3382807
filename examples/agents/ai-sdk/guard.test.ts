// Runs the guard and the example against a real `qgate dev`, the binary that QGATE_BIN names.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { randomInt, randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { type ModelMessage, ToolLoopAgent } from "ai";
import { z } from "zod";
import { Gate, Unavailable } from "./gate.js";
import { guard, NotDone } from "./guard.js";
import { scripted } from "./scripted.js";

const POLICY = `gates:
  - name: crm
    resource: crm.*
    policies: [{ require_approval_over: 2 }, { block_if_terms: [confidential] }]
  - name: once
    resource: crm.once
    policies: [{ idempotency_key: { window_seconds: 300, key: records.0.id } }]
`;
const limit = { timeout: 120_000 };
const folder = mkdtempSync(join(tmpdir(), "qgate-"));
let server: ChildProcess;
let dev: { nodes: [{ http: string }]; agent_key: string; reviewer_keys: [string] };

before(async () => {
  writeFileSync(join(folder, "gates.yaml"), POLICY);
  for (let attempt = 0; attempt < 5; attempt++) {
    const data = join(folder, `.data-${attempt}`);
    const options = ["--data", data, "--policies", folder];
    // fetch() refuses some ports, of which the highest is 10080.
    options.push("--base-port", `${randomInt(17_100, 18_000)}`);
    server = spawn(process.env.QGATE_BIN ?? "qgate", ["dev", ...options], { stdio: "ignore" });
    await once(server, "spawn");
    const ready = join(data, "dev.json");
    while (server.exitCode === null && !existsSync(ready)) await delay(20);
    if (server.exitCode !== null) continue; // The port was taken.
    dev = JSON.parse(readFileSync(ready, "utf8"));
    return;
  }
  assert.fail("qgate dev did not start");
}, limit);

after(async () => {
  if (server.kill()) await once(server, "exit");
  rmSync(folder, { recursive: true });
});

async function review(path: string, body?: object) {
  const response = await fetch(`${dev.nodes[0].http}/v1/intents/${path}`, {
    method: body ? "POST" : "GET",
    headers: {
      Authorization: `Bearer ${dev.reviewer_keys[0]}`,
      "Content-Type": "application/json",
    },
    body: JSON.stringify(body),
  });
  assert.ok(response.ok, await response.clone().text());
  return (await response.json()) as { phase: string; approval_digest: string };
}

function contacts(count: number) {
  return { records: Array.from({ length: count }, () => ({ id: randomUUID() as string })) };
}

function setUp(
  input: ReturnType<typeof contacts>,
  {
    gate = new Gate(dev.nodes[0].http, dev.agent_key),
    resource = "crm.contacts",
    afterWrite = (): unknown => "written",
  } = {},
) {
  const writes: unknown[] = [];
  const update = guard(gate, {
    resource,
    action: "update",
    conversation: randomUUID(),
    description: "Update contacts.",
    inputSchema: z.object({ records: z.array(z.object({ id: z.string() })) }),
    execute: (approved) => {
      writes.push(approved);
      return afterWrite();
    },
  });
  const agent = new ToolLoopAgent({
    model: scripted("update", input),
    tools: { update: update.tool },
    toolApproval: { update: update.approval },
  });
  const prompt: ModelMessage[] = [{ role: "user", content: "Update." }];
  const run = (messages = prompt) => agent.generate({ messages });

  /** Runs until the call is held. `resume` approves in the SDK, whatever the gate says. */
  async function hold() {
    const result = await run();
    const request = result.content.find((part) => part.type === "tool-approval-request");
    assert.ok(request?.reason);
    const { approvalId } = request;
    const wake = { type: "tool-approval-response", approvalId, approved: true } as const;
    const messages = [...prompt, ...result.responseMessages, { role: "tool", content: [wake] }];
    const resume = async () => (await run(JSON.parse(JSON.stringify(messages)))).text;
    return { id: request.reason, resume };
  }
  return { writes, prompt, run, hold };
}

test("a held call is written once, and only after the gate's approval", limit, async () => {
  const input = contacts(3);
  const { writes, hold } = setUp(input);
  const { id, resume } = await hold();
  assert.match(await resume(), /is held.*Nothing was written/);
  assert.deepEqual(writes, []);
  await review(`${id}/approve`, {});
  assert.ok((await Promise.all([resume(), resume()])).includes("written"));
  assert.match(await resume(), /^written.*not run again/s);
  assert.deepEqual(writes, [input]);
  assert.equal((await review(id)).phase, "succeeded");
});

test("another conversation does not use an approval", limit, async () => {
  const input = contacts(3);
  const gate = new Gate(`${dev.nodes[0].http}/v1/intents`, dev.agent_key);
  const [first, second] = [setUp(input), setUp(input, { gate })];
  const { id } = await first.hold();
  await review(`${id}/approve`, {});
  assert.notEqual((await second.hold()).id, id);
  assert.deepEqual(second.writes, []);
});

test("what a reviewer revised is what is written", limit, async () => {
  const { writes, hold } = setUp(contacts(3));
  const { id, resume } = await hold();
  const payload = contacts(4);
  const { approval_digest } = await review(`${id}/revise`, { payload });
  await review(`${id}/approve`, { digest: approval_digest });
  assert.match(await resume(), /^written.*A reviewer revised this call/s);
  assert.deepEqual(writes, [payload]);
});

test("rejected, blocked and duplicate calls are text for the model", limit, async () => {
  const rejected = setUp(contacts(3));
  const { id, resume } = await rejected.hold();
  await review(`${id}/reject`, { reason: "wrong list" });
  assert.match(await resume(), /is rejected: wrong list/);
  const blocked = setUp({ records: [{ id: "confidential" }] });
  assert.match((await blocked.run()).text, /is blocked: .*confidential/);
  const input = contacts(1);
  await setUp(input, { resource: "crm.once" }).run();
  const duplicate = setUp(input, { resource: "crm.once" });
  assert.match((await duplicate.run()).text, /duplicate of int_/);
  assert.deepEqual([...rejected.writes, ...blocked.writes, ...duplicate.writes], []);
});

test("a tool-call id that is reused in a later turn is another call", limit, async () => {
  const { writes, prompt, run } = setUp(contacts(1));
  const first = await run();
  await run([...prompt, ...first.responseMessages, ...prompt]);
  assert.equal(writes.length, 2);
});

for (const [error, told] of [
  [new Error("reset"), /in doubt/],
  [new NotDone("no login"), /Nothing was written/],
] as const) {
  test(`a tool that throws ${error.constructor.name} does not run again`, limit, async () => {
    const { writes, run } = setUp(contacts(1), { afterWrite: () => Promise.reject(error) });
    const { text } = await run();
    assert.match(text, told);
    assert.ok(text.includes(error.message));
    assert.match((await run()).text, told);
    assert.equal(writes.length, 1);
  });
}

test("a result that is too large does not lose the report", limit, async () => {
  const { writes, run } = setUp(contacts(1), { afterWrite: () => "x".repeat(17 * 2 ** 20) });
  await run();
  assert.match((await run()).text, /was carried out/);
  assert.equal(writes.length, 1);
});

const broken: Record<string, RequestListener> = {
  unreachable: (request) => request.socket.destroy(),
  slow: () => {},
  "answering HTML": (_, response) => response.end("<html>approved</html>"),
  "answering without an order": (_, response) =>
    response.end('{"id": "int_1", "intentId": "int_1", "status": "approved", "phase": "allowed"}'),
};
for (const [name, listener] of Object.entries(broken)) {
  test(`a gate that is ${name} means no write`, limit, async (context) => {
    const peer = createServer(listener).listen(0, "127.0.0.1");
    context.after(() => peer.close().closeAllConnections());
    await once(peer, "listening");
    const gate = new Gate(`http://127.0.0.1:${(peer.address() as AddressInfo).port}`, "key", 200);
    const { writes, run } = setUp(contacts(1), { gate });
    await run().then(
      ({ text }) => assert.match(text, /no usable answer/),
      (error) => assert.ok(error instanceof Unavailable, error),
    );
    assert.deepEqual(writes, []);
  });
}

test("the example writes once after its approval", limit, async (context) => {
  const env = { ...process.env, QGATE_ENDPOINT: dev.nodes[0].http, QGATE_API_KEY: dev.agent_key };
  const example = spawn(process.execPath, [join(import.meta.dirname, "agent.js")], {
    env,
    stdio: ["ignore", "pipe", "inherit"],
    signal: context.signal,
  });
  const exit = once(example, "exit");
  const lines = [];
  for await (const line of createInterface(example.stdout)) {
    const id = line.match(/int_\w+/)?.[0];
    if (id) await review(`${id}/approve`, {});
    else lines.push(line);
  }
  assert.deepEqual(lines, ["CRM: wrote 847 contacts", "updated 847 contacts"]);
  assert.deepEqual(await exit, [0, null]);
});
