// The choice of a node: the scenarios that all clients share, and the warning about an outage.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import net from "node:net";
import { describe, test } from "node:test";
import { Gate, Unavailable } from "quorum-gate-sdk";
import { Clock } from "./clock.js";

const SCENARIOS = JSON.parse(
  readFileSync(new URL("../../contract/failover.json", import.meta.url)),
).filter((scenario) => process.env.QGATE_LONG || !scenario.long);
const DEADLINE_MS = 180_000;
const LATENCY_MS = 50;
const LEADER_WAIT_MS = 4_500;
const ELECTION_MS = 30_000;

/** The nodes of one scenario, and their clock. */
async function startStandIns(t, states) {
  const nodes = { states, clock: new Clock(t), asked: [], probed: new Set() };
  const start = async (state, number) => {
    const isHttp = state !== "no_handshake";
    const server = isHttp
      ? createServer({ requestTimeout: 0 }, (...exchange) => answer(nodes, number, ...exchange))
      : net.createServer((socket) => nodes.clock.keep(socket.resume().on("error", () => {})));
    await once(server.listen(0, "127.0.0.1"), "listening");
    const url = `${isHttp ? "http" : "https"}://127.0.0.1:${server.address().port}`;
    if (state === "closed") server.close();
    else t.after(() => server.close().closeAllConnections?.());
    return url;
  };
  return Object.assign(nodes, { urls: await Promise.all(states.map(start)) });
}

async function answer(nodes, number, request, response) {
  const send = (status, body, headers) => response.writeHead(status, headers).end(body);
  const delay = (ms) => nodes.clock.keep(request.socket, ms);
  const isProbe = request.url === "/readyz" && !request.headers.authorization;
  if (isProbe) nodes.probed.add(number);
  else nodes.asked.push(number);
  let state = nodes.states[number];
  if (state === "electing") {
    const leftMs = ELECTION_MS - performance.now();
    if (!isProbe && leftMs > 0) await delay(Math.min(LEADER_WAIT_MS, leftMs));
    state = performance.now() >= ELECTION_MS ? "up" : "no_quorum";
  }
  if (state === "silent") return nodes.clock.keep(request.socket);
  if (state === "hangs_up") return request.socket.destroy();
  if (state === "no_quorum") return send(503, '{"error":"no_quorum"}', { "retry-after": "1" });
  if (state === "bad_gateway") return send(502, "<html>");
  if (isProbe) return send(state === "only_api" ? 404 : 200, "{}");
  await delay(LATENCY_MS);
  if (request.method === "POST") {
    return send(200, JSON.stringify({ intentId: `int_${number}`, phase: "allowed", revision: 1 }));
  }
  response.writeHead(200, { "content-type": "text/event-stream" });
  let sequence = Number(/after=(\d+)/.exec(request.url)[1]);
  while (nodes.states[number] === "up" && !request.socket.destroyed) {
    const entry = JSON.stringify({ sequence: ++sequence, node: number });
    response.write(`id: ${sequence}\ndata: ${entry}\n\n`);
    await delay(LATENCY_MS);
  }
  response.end();
}

/** A function that makes the next call, and returns the node that answered it. */
function caller(t, gate, isStream) {
  if (!isStream) return async () => Number((await gate.submit("notes", {})).id.slice(4));
  const entries = gate.tail({}, { after: 0 });
  t.after(() => entries.return());
  let sequence = 0;
  return async () => {
    const { value } = await entries.next();
    assert.equal(value.sequence, ++sequence);
    return value.node;
  };
}

/** Makes one call, and returns whether the step has ended. */
async function playCall(step, nodes, call) {
  nodes.asked = [];
  const isProbed = nodes.probed.has(step.probes);
  const calling = nodes.clock.run(call());
  const node = await calling.catch((error) => assert.ok(error instanceof Unavailable, error));
  assert.equal(node === undefined, step.fails ?? false);
  assert.equal(node, step.answered_by ?? node);
  assert.deepEqual(nodes.asked, step.asked ?? nodes.asked);
  return node === (step.returns_to ?? node) && (isProbed || !("probes" in step));
}

async function play(t, scenario) {
  const nodes = await startStandIns(t, scenario.nodes);
  const timeoutMs = scenario.timeout && scenario.timeout * 1000;
  const logger = { warn() {} };
  const gate = new Gate({ endpoint: nodes.urls, apiKey: "key", timeoutMs, logger });
  const call = caller(t, gate, scenario.stream);
  for (const step of scenario.steps) {
    nodes.states = step.nodes ?? nodes.states;
    const ends = performance.now() + DEADLINE_MS;
    while (!(await playCall(step, nodes, call))) assert.ok(performance.now() < ends);
  }
}

describe("failover", () => {
  for (const scenario of SCENARIOS) test(scenario.name, (t) => play(t, scenario));

  test("a gate that is not running causes one warning", async (t) => {
    const [{ urls, clock }, warnings] = [await startStandIns(t, ["closed"]), []];
    const logger = { warn: (message) => warnings.push(message) };
    const gate = new Gate({ endpoint: urls, apiKey: "key", timeoutMs: 2000, logger });
    const fail = () => assert.rejects(clock.run(gate.submit("notes", {})), Unavailable);
    await fail();
    assert.equal(warnings.length, 1);
    await fail();
    assert.equal(warnings.length, 1);
    assert.match(warnings[0], /^The gate is unavailable \(http.*ECONNREFUSED.*\)\. Retrying\.$/);
  });
});
