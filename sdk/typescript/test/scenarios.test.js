// The scenarios that the Python SDK runs too. sdk/contract/README.md explains their steps.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import * as sdk from "quorum-gate-sdk";
import { collect, CONTRACT, newAgent, rotateKey, startGate } from "./support/gate.js";
import { serve } from "./support/server.js";

const read = (name) => JSON.parse(readFileSync(new URL(name, CONTRACT), "utf8"));
const dev = await startGate();

class Outage extends Error {}
class Declined extends Error {}

const FAILURES = {
  error: () => new Outage("postgres://user:hunter2@db"),
  declared: () => new Declined(),
  not_done: () => new sdk.NotDone("the CRM is read-only"),
};

/** Has a method for each kind of step. */
class Player {
  writes = [];
  #state = 70;
  #ids = {};
  #started = {};

  constructor(context, agent, options) {
    this.context = context;
    this.agent = agent;
    this.options = options;
  }

  async call(step) {
    this.#check(step, await this.#invoke(step, step.call));
  }

  together(step) {
    const call = () => this.call({ ...step, call: step.together });
    return Promise.all(Array.from({ length: step.times }, call));
  }

  async resume({ resume, resource = this.options.resource, ...step }) {
    const write = ({ text, amount }) => this.writes.push([text, amount]) && (this.#state = amount);
    const options = { scope: "default", key: this.options.key, undo: this.#undo(step) };
    const resumed = this.agent.gate.resume(this.#ids[resume], resource, write, options);
    this.#check(step, await resumed.catch((error) => ({ error })));
  }

  async start(step) {
    this.#started[step.intent] = this.#invoke(step, step.start);
    this.#name(step.intent, (await this.agent.entered("held"))[0]);
  }

  async finish(step) {
    this.#check(step, await this.#started[step.finish]);
  }

  async approve(step) {
    const { id, approvalDigest } = await dev.reviewer.intent(this.#ids[step.approve]);
    await dev.reviewer.approve(id, { digest: approvalDigest });
  }

  reject({ reject, reason }) {
    return dev.reviewer.reject(this.#ids[reject], { reason });
  }

  request_changes({ request_changes, reason }) {
    return dev.reviewer.requestChanges(this.#ids[request_changes], reason);
  }

  cancel({ cancel, reason }) {
    return dev.reviewer.cancel(this.#ids[cancel], { reason });
  }

  revise({ revise, payload }) {
    return dev.reviewer.revise(this.#ids[revise], payload);
  }

  resolve({ resolve, outcome, effect }) {
    return dev.reviewer.resolve(this.#ids[resolve], outcome, { reason: "checked", effect });
  }

  async destination({ destination: execute }) {
    const { url } = await serve(this.context, ({ body }) => {
      const { text, amount } = JSON.parse(body);
      this.writes.push([text, amount]);
      return { body, headers: { "content-type": "application/json" } };
    });
    const yaml = JSON.stringify({ kind: "http", request: { url }, execute });
    await dev.admin.request("PUT", `/v1/destinations/${this.options.resource}`, { yaml });
  }

  freeze({ freeze }) {
    return dev.admin.request("PUT", "/v1/freezes", {
      body: { scope: "resource", match: freeze, reason: "test" },
    });
  }

  async rotate_key({ rotate_key }) {
    this.agent.gate = await rotateKey(dev, this.agent.gate, rotate_key);
  }

  async read({ read, has, result }) {
    const { raw } = await this.agent.gate.intent(this.#ids[read]);
    for (const [name, value] of Object.entries(has)) assert.deepEqual(raw[name], value, name);
    if (result) {
      assert.deepEqual((await this.agent.gate.execution(raw.execution_id)).result, result);
    }
  }

  async list({ list, intents }) {
    const found = (await collect(this.agent.gate.intents(list))).map(({ id }) => id);
    assert.deepEqual(
      found,
      intents.map((name) => this.#ids[name]),
    );
  }

  edit({ edit }) {
    this.#state = edit;
  }

  async roll_back({ roll_back, intent, refused }) {
    const path = `/v1/intents/${this.#ids[roll_back]}/rollback`;
    const answer = this.agent.gate.request("POST", path, { body: {} });
    if (refused) await assert.rejects(answer, { code: refused });
    else this.#name(intent, (await answer).intentId);
  }

  async work(step) {
    await dev.admin.work(sdk.rollbacksOf(this.#guarded(step).write), { limit: step.work });
    assert.equal(this.#state, step.state);
  }

  #undo({ unreadable, fails, stores }) {
    const read = async ({ text }) => {
      if (this.#state === unreadable) throw new Outage();
      return { [text]: this.#state };
    };
    const restore = async ({ text }, state) => {
      if (fails) throw FAILURES[fails]();
      this.#state = stores ?? state[text];
    };
    return this.options.undo && { read, restore };
  }

  #guarded(step) {
    const options = translate({
      action: "write",
      scope: "default",
      ...this.options,
      ...step.guard,
      undo: this.#undo(step),
    });
    const write = this.agent.gate.guard(options, ({ text, amount }) => {
      this.writes.push([text, amount]);
      if (step.fails) throw FAILURES[step.fails]();
      return (this.#state = amount);
    });
    return { options, write };
  }

  async #callGuarded(step, args) {
    const { options, write } = this.#guarded(step);
    return options.hold?.endsWith("tell") ? { value: await write(args) } : write.run(args);
  }

  async #callPlain(step, args) {
    const { resource, key, timeoutMs } = translate({ ...this.options, ...step.guard });
    const outcome = await this.agent.gate.write(resource, args, { key, timeoutMs });
    return { ...outcome, value: outcome.value.body.amount };
  }

  async #invoke(step, args) {
    const call = () =>
      this.options.plain ? this.#callPlain(step, args) : this.#callGuarded(step, args);
    return sdk
      .callContext(step.surrounding ?? {}, () => sdk.inRun(step.run, call))
      .catch((error) => ({ error }));
  }

  #check(step, { value, error, intentId, isReplay }) {
    assert.equal(error?.constructor.name, step.throws, error?.stack);
    if ("returns" in step) assert.equal(value, step.returns);
    const told = error?.forModel ?? value;
    for (const text of step.told ?? []) assert.ok(told.includes(text), told);
    if ("is_replay" in step) assert.equal(isReplay, step.is_replay);
    if (step.intent) this.#name(step.intent, error?.intentId ?? intentId);
  }

  #name(name, id) {
    assert.ok(id);
    assert.equal((this.#ids[name] ??= id), id);
    assert.equal(new Set(Object.values(this.#ids)).size, Object.keys(this.#ids).length);
  }
}

function translate({ hold, timeout, expires_in, keep_result, not_done, not_done_if, ...same }) {
  return {
    ...same,
    hold: hold === "raise" ? "throw" : hold,
    timeoutMs: timeout && timeout * 1000,
    expiresIn: expires_in,
    keepResult: keep_result,
    notDone: not_done && [Declined],
    notDoneIf: not_done_if === undefined ? undefined : (result) => result === not_done_if,
  };
}

for (const { name, guard, steps, writes } of read("scenarios.json")) {
  test(name, async (t) => {
    const player = new Player(t, await newAgent(dev), guard);
    for (const step of steps) await player[Object.keys(step)[0]](step);
    assert.deepEqual(player.writes, writes);
  });
}

test("the errors are those of the contract", () => {
  const kinds = Object.values(sdk).filter((kind) => kind.prototype instanceof sdk.GateError);
  const found = kinds.map((Kind) => {
    const { name, forModel } = new Kind("the\ncause.", { intentId: "int_1" });
    return [name, { parent: Object.getPrototypeOf(Kind).name, for_model: forModel }];
  });
  assert.deepEqual(Object.fromEntries(found), read("errors.json"));
});
