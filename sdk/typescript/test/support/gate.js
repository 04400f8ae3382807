// A real gate for the tests of one file, with a new agent for each test.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { after } from "node:test";
import { DevGate } from "quorum-gate-sdk/testing";

export const ROOT = new URL("../../../../", import.meta.url);
export const SDK = new URL("sdk/typescript/", ROOT);
export const CONTRACT = new URL("sdk/contract/", ROOT);

export async function startGate(options = {}) {
  const dev = await DevGate.start({ policies: new URL("policies/", CONTRACT), ...options });
  after(dev.close);
  return dev;
}

/** An agent that has no intents yet. `warnings` collects what its clients log. */
export async function newAgent(dev, registration = {}) {
  const body = { name: `agent-${randomUUID()}`, ...registration };
  const { apiKey } = await dev.admin.request("POST", "/v1/agents/register", { body });
  const warnings = [];
  const logger = { warn: (message) => warnings.push(message) };
  const client = (options) => dev.client("agent", { apiKey, logger, ...options });
  const observer = client();
  return {
    gate: client(),
    client,
    warnings,
    env: { ...dev.env, QGATE_API_KEY: apiKey },
    intents: () => collect(observer.intents()),
    /** Waits until `count` intents have entered this phase, and returns their ids. */
    async entered(phase, count = 1) {
      const ids = new Set();
      for await (const change of observer.changes({ after: 0 })) {
        if (change.phase === phase && ids.add(change.intent_id).size === count) return [...ids];
      }
    },
  };
}

/** Replaces a client's API key, and returns a client with the new one. */
export async function rotateKey(dev, gate, overlapSeconds = 0) {
  const { id } = await gate.request("GET", "/v1/agents/self");
  const body = { overlap_seconds: overlapSeconds };
  const { apiKey } = await dev.admin.request("POST", `/v1/agents/${id}/rotate-key`, { body });
  return dev.client("agent", { apiKey });
}

export async function collect(items) {
  const all = [];
  for await (const item of items) all.push(item);
  return all;
}

/** The error with which the promise rejects, which must be of exactly this class. */
export async function thrown(Kind, promise) {
  const error = await promise.then(
    (value) => assert.fail(`it returned ${value}`),
    (reason) => reason,
  );
  assert.equal(error.constructor, Kind, error.stack);
  return error;
}

/** A write that must not run. A failed assertion in it would only become `InDoubt`. */
export function never() {
  process.exitCode = 1;
  assert.fail("the write ran");
}

export function deferred() {
  let resolve;
  return { promise: new Promise((settle) => (resolve = settle)), resolve };
}

/** A Node.js process that runs this module, in which the SDK can be imported. */
export function node(source, env) {
  const options = { cwd: SDK, env: { ...process.env, ...env } };
  return spawn(process.execPath, ["--input-type=module", "--eval", source], options);
}

export async function ending(child) {
  const [output, errors, [code, signal]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, "close"),
  ]);
  return { output, errors, code, signal };
}
