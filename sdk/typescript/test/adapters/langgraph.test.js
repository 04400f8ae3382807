// The adapter for LangGraph.js, with the real packages and a scripted model.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { BaseChatModel } from "@langchain/core/language_models/chat_models";
import { AIMessage, ToolMessage } from "@langchain/core/messages";
import { tool } from "@langchain/core/tools";
import {
  Command,
  interrupt,
  MemorySaver,
  MessagesAnnotation,
  START,
  StateGraph,
} from "@langchain/langgraph";
import { ToolNode } from "@langchain/langgraph/prebuilt";
import { createAgent } from "langchain";
import { guardTool, withdrawHeld } from "quorum-gate-sdk/langgraph";
import { deferred, never, newAgent, rotateKey, startGate } from "../support/gate.js";
import { ARGS, schema, testAdapter } from "./shared.js";

const dev = await startGate();
const INPUT = { messages: [{ role: "user", content: "Write." }] };
const THREAD = { configurable: { thread_id: "t1" } };

/** Numbers its calls from 0 in each turn, as some providers do. */
const turn = (calls) =>
  new AIMessage({
    content: "",
    tool_calls: calls.map(([name, args], n) => ({ id: `call_${n}`, name, args })),
  });

class Scripted extends BaseChatModel {
  constructor(calls) {
    super({});
    this.calls = calls;
  }

  _llmType() {
    return "scripted";
  }

  bindTools() {
    return this;
  }

  async _generate(messages) {
    const results = messages.slice(messages.findLastIndex(({ type }) => type !== "tool") + 1);
    const text = results.map(({ content }) => content).join("\n");
    const message = text ? new AIMessage(text) : turn(this.calls.map((args) => ["write", args]));
    return { generations: [{ text, message }] };
  }
}

const write = (execute, fields) =>
  tool(execute, { name: "write", description: "Writes.", schema, ...fields });

testAdapter(dev, (gate, options, execute, store = {}, inputSchema = schema) => {
  store.saver ??= new MemorySaver();
  async function invoke(calls, input, config) {
    const tools = [guardTool(gate, write(execute, { schema: inputSchema }), options)];
    const agent = createAgent({
      model: new Scripted(calls),
      tools,
      checkpointer: store.saver,
    });
    const { __interrupt__: interrupts, messages } = await agent.invoke(input, config);
    if (!interrupts) return { told: messages.at(-1).content };
    const { config: checkpoint } = await agent.graph.getState({
      configurable: { thread_id: config.configurable.thread_id },
    });
    return { held: interrupts.map(({ value }) => value.intentId), checkpoint };
  }
  return {
    start: (thread_id, calls, signal) =>
      invoke(calls, INPUT, { configurable: { thread_id }, signal }),
    resume: ({ checkpoint }) => invoke([], null, checkpoint),
  };
});

function ownGraph(tools, checkpointer) {
  const graph = new StateGraph(MessagesAnnotation).addNode("tools", new ToolNode(tools));
  return graph.addEdge(START, "tools").compile({ checkpointer });
}

test("in a ToolNode, any resume pauses again until the gate has approved", async () => {
  const { gate, intents } = await newAgent(dev);
  const graph = ownGraph(
    [
      guardTool(
        gate,
        write(() => "done"),
        "hold.notes",
      ),
    ],
    new MemorySaver(),
  );
  const [{ value }] = (await graph.invoke({ messages: [turn([["write", ARGS]])] }, THREAD))
    .__interrupt__;
  const [{ id, url }] = await intents();
  assert.deepEqual([value.intentId, value.url], [id, url]);
  const resume = () => graph.invoke(new Command({ resume: "approve" }), THREAD);
  assert.deepEqual(
    (await resume()).__interrupt__.map((again) => again.value),
    [value],
  );
  await dev.reviewer.approve(id);
  assert.equal((await resume()).messages.at(-1).content, "done");
  assert.equal((await intents()).length, 1);
});

test("a call that shares its ToolNode is told, so that no other tool runs twice", async () => {
  let reads = 0;
  const tools = [
    guardTool((await newAgent(dev)).gate, write(never), "hold.notes"),
    write(() => `${++reads}`, { name: "read" }),
  ];
  const input = {
    messages: [
      turn([
        ["write", ARGS],
        ["read", ARGS],
      ]),
    ],
  };
  const { messages, __interrupt__ } = await ownGraph(tools, new MemorySaver()).invoke(
    input,
    THREAD,
  );
  assert.match(messages[1].content, /Held for a person's approval/);
  assert.deepEqual([__interrupt__, reads, messages[1].status], [undefined, 1, "error"]);
});

test("without a checkpointer, or outside a graph, a held call waits", async () => {
  const { gate, entered } = await newAgent(dev);
  const guarded = guardTool(
    gate,
    write(() => "done"),
    "hold.notes",
  );
  const runs = [
    ownGraph([guarded]).invoke({ messages: [turn([["write", ARGS]])] }),
    guarded.invoke({ ...ARGS, amount: 1 }),
  ];
  for (const id of await entered("held", 2)) await dev.reviewer.approve(id);
  const [{ messages }, direct] = await Promise.all(runs);
  assert.deepEqual([messages.at(-1).content, direct], ["done", "done"]);
});

test("an artifact and a Command pass through, and the gate keeps only the content", async () => {
  const { gate, intents } = await newAgent(dev);
  const message = new ToolMessage({ content: "done", tool_call_id: "call_0", artifact: "secret" });
  for (const original of [
    write(() => ["done", "secret"], { responseFormat: "content_and_artifact" }),
    write(() => new Command({ update: { messages: [message] } })),
  ]) {
    const graph = ownGraph([guardTool(gate, original, "allow.notes")]);
    const { content, artifact } = (
      await graph.invoke({ messages: [turn([["write", ARGS]])] })
    ).messages.at(-1);
    const { raw } = await gate.intent((await intents())[0].id);
    const { result } = await gate.execution(raw.execution_id);
    assert.deepEqual([content, artifact, result], ["done", "secret", { value: "done" }]);
  }
});

test("an error message or an interrupt of the tool leaves the call in doubt", async () => {
  const { gate } = await newAgent(dev);
  const failure = new ToolMessage({ content: "failed", tool_call_id: "call_0", status: "error" });
  for (const [execute, atomic] of [
    [() => failure, false],
    [() => interrupt("sure?"), true],
  ]) {
    const graph = ownGraph(
      [guardTool(gate, write(execute), { resource: "allow.notes", atomic })],
      new MemorySaver(),
    );
    const { messages } = await graph.invoke(
      { messages: [turn([["write", ARGS]])] },
      { configurable: { thread_id: randomUUID() } },
    );
    assert.match(messages.at(-1).content, /In doubt/);
  }
});

test("a call that a resume denies is withdrawn", async () => {
  const { gate, intents } = await newAgent(dev);
  const tools = [guardTool(gate, write(never), "hold.notes")];
  const agent = createAgent({
    model: new Scripted([ARGS]),
    tools,
    checkpointer: new MemorySaver(),
  });
  await agent.invoke(INPUT, THREAD);
  await agent.invoke(new Command({ resume: { decisions: [{ type: "reject" }] } }), THREAD);
  assert.equal((await intents())[0].phase, "cancelled");
});

/** Pauses at two calls. `resume` approves what is held, resumes, and returns the phases. */
async function pausedAtTwoCalls(build) {
  const { gate, intents } = await newAgent(dev);
  const original = write(() => "done");
  const graph = build(guardTool(gate, original, "hold.notes"), [ARGS, { ...ARGS, amount: 1 }]);
  await graph.invoke(INPUT, THREAD);
  async function resume(value) {
    for (const { id, phase } of await intents()) {
      if (phase === "held") await dev.reviewer.approve(id, { repeat: true });
    }
    await graph.invoke(new Command({ resume: value }), THREAD);
    return (await intents()).map(({ phase }) => phase);
  }
  return { gate, graph, resume };
}

test("a denial after approval withdraws the call that it names, or else all", async () => {
  for (const isNamed of [true, false]) {
    const { gate, graph, resume } = await pausedAtTwoCalls((tool, calls) =>
      createAgent({ model: new Scripted(calls), tools: [tool], checkpointer: new MemorySaver() }),
    );
    const early = await graph.invoke(new Command({ resume: "approve" }), THREAD);
    const [{ id, value }] = early.__interrupt__;
    const denial = { decisions: [{ type: "reject" }] };
    const phases = await resume(isNamed ? { [id]: denial } : denial);
    assert.deepEqual(phases.sort(), ["cancelled", isNamed ? "succeeded" : "cancelled"]);
    assert.equal((await gate.intent(value.intentId)).phase, "cancelled");
  }
});

test("a denial after approval answers only its own interrupt", async () => {
  const { resume } = await pausedAtTwoCalls((tool, calls) =>
    new StateGraph(MessagesAnnotation)
      .addNode("tools", async (_, config) => {
        assert.equal(interrupt("Send a copy?"), false);
        for (const args of calls) {
          await tool.invoke({ type: "tool_call", id: "call_0", name: "write", args }, config);
        }
      })
      .addEdge(START, "tools")
      .compile({ checkpointer: new MemorySaver() }),
  );
  assert.deepEqual(await resume(false), ["held"]);
  assert.deepEqual(await resume(false), ["held", "cancelled"]);
  assert.deepEqual(await resume(true), ["succeeded", "cancelled"]);
});

test("before a follow-up, an approved call writes and a held one is withdrawn", async () => {
  const { gate, intents } = await newAgent(dev);
  const calls = [ARGS, { ...ARGS, amount: 1 }];
  const tools = [
    guardTool(
      gate,
      write(() => "done"),
      "hold.notes",
    ),
  ];
  const agent = createAgent({ model: new Scripted(calls), tools, checkpointer: new MemorySaver() });
  await agent.invoke(INPUT, THREAD);
  await dev.reviewer.approve((await intents())[0].id);
  if (await withdrawHeld(gate, await agent.graph.getState(THREAD))) {
    await agent.invoke(null, THREAD);
  }
  assert.equal(await withdrawHeld(gate, await agent.graph.getState(THREAD)), false);
  assert.deepEqual(
    (await intents()).map(({ phase }) => phase),
    ["succeeded", "cancelled"],
  );
});

function graphOfNode(node) {
  const graph = new StateGraph(MessagesAnnotation).addNode("tools", node);
  return graph.addEdge(START, "tools").compile({ checkpointer: new MemorySaver() });
}

test("a resume does not repeat the calls that a node made by hand", async () => {
  const { gate, intents } = await newAgent(dev);
  let writes = 0;
  const original = write(() => `${++writes}`);
  const graph = graphOfNode(async () => {
    for (const resource of ["allow.notes", "allow.notes", "hold.notes"]) {
      await guardTool(gate, original, resource).invoke(ARGS);
    }
    interrupt("Go on?");
  });
  await graph.invoke(INPUT, THREAD);
  await dev.reviewer.approve((await intents())[0].id);
  await graph.invoke(null, THREAD);
  const { __interrupt__ } = await graph.invoke(new Command({ resume: "yes" }), THREAD);
  assert.deepEqual([writes, __interrupt__], [3, undefined]);
  await graph.invoke(INPUT, THREAD);
  assert.equal(writes, 5);
});

test("a node that runs the model's calls by hand pauses only if all are guarded", async () => {
  for (const first of ["read", "write"]) {
    const tools = {
      write: guardTool((await newAgent(dev)).gate, write(never), "hold.notes"),
      read: write(() => "read", { name: "read" }),
    };
    const graph = graphOfNode(async ({ messages }) => {
      for (const call of messages.at(-1).tool_calls) await tools[call.name].invoke(call.args);
    });
    const messages = [turn([first, "write"].map((name) => [name, ARGS]))];
    const { __interrupt__ } = await graph.invoke({ messages }, THREAD);
    assert.equal(__interrupt__ !== undefined, first === "write");
  }
});

for (const [name, passesConfig] of [
  ["outer", true],
  ["outer", false],
  ["write", true],
]) {
  test(`equal calls in the tool ${name} each write once (config: ${passesConfig})`, async () => {
    let writes = 0;
    const original = write(() => `${++writes}`);
    const inner = guardTool((await newAgent(dev)).gate, original, "allow.notes");
    async function twice(args, config) {
      for (let n = 0; n < 2; n++) await inner.invoke(args, passesConfig ? config : undefined);
      return interrupt("Go on?");
    }
    const graph = ownGraph([write(twice, { name })], new MemorySaver());
    await graph.invoke({ messages: [turn([[name, ARGS]])] }, THREAD);
    assert.equal(writes, 2);
    await graph.invoke(new Command({ resume: "yes" }), THREAD);
    assert.equal(writes, 2);
  });
}

test("a model's call that is invoked twice writes once", async () => {
  let writes = 0;
  const original = write(() => `${++writes}`);
  const guarded = guardTool((await newAgent(dev)).gate, original, "allow.notes");
  const call = { type: "tool_call", id: "call_0", name: "write", args: ARGS };
  for (let n = 0; n < 2; n++) await guarded.invoke(call, THREAD);
  assert.equal(writes, 1);
});

for (const kind of ["function", "tool"]) {
  test(`a resume does not repeat a guarded ${kind} that its node retried`, async () => {
    const { gate } = await newAgent(dev);
    const options = { resource: "allow.notes", atomic: true };
    let attempts = 0;
    function send() {
      if (++attempts === 1) throw new Error("busy");
      return "sent";
    }
    const guarded =
      kind === "function"
        ? gate.guard(options, send)
        : (args) => guardTool(gate, write(send), options).invoke(args);
    const graph = graphOfNode(async () => {
      await guarded(ARGS).catch(() => guarded(ARGS));
      await Promise.all([guarded(ARGS), guarded(ARGS)]);
      interrupt("Go on?");
    });
    await graph.invoke(INPUT, THREAD);
    await graph.invoke(new Command({ resume: "yes" }), THREAD);
    assert.equal(attempts, 4);
    await graph.invoke(INPUT, THREAD);
    assert.equal(attempts, 7);
  });
}

test("a resume with a new API key does not repeat a call", async () => {
  let { gate } = await newAgent(dev);
  let writes = 0;
  const send = () => ++writes;
  const graph = graphOfNode(async () => {
    await gate.guard({ resource: "allow.notes", scope: "europe" }, send)(ARGS);
    interrupt("Go on?");
  });
  await graph.invoke(INPUT, THREAD);
  gate = await rotateKey(dev, gate);
  await graph.invoke(new Command({ resume: "yes" }), THREAD);
  assert.equal(writes, 1);
});

test("a resume does not repeat a call whose scope was added meanwhile", async () => {
  const { gate } = await newAgent(dev);
  let [writes, scope] = [0, undefined];
  const graph = graphOfNode(async () => {
    await gate.run({ resource: "allow.notes", scope }, ARGS, () => ++writes);
    interrupt("Go on?");
  });
  await graph.invoke(INPUT, THREAD);
  scope = "europe";
  await assert.rejects(graph.invoke(new Command({ resume: "yes" }), THREAD), /without a scope/);
  scope = "";
  await graph.invoke(null, THREAD);
  assert.equal(writes, 1);
});

test("a guarded function in a node asks again after a rejection", async () => {
  const { gate, intents } = await newAgent(dev);
  const guarded = gate.guard({ resource: "hold.notes", hold: "tell" }, never);
  const graph = graphOfNode(async () => interrupt(await guarded(ARGS)));
  await graph.invoke(INPUT, THREAD);
  await dev.reviewer.reject((await intents())[0].id);
  await graph.invoke(null, THREAD);
  assert.equal((await intents())[0].phase, "held");
});

for (const kind of ["function", "tool"]) {
  test(`a guarded ${kind} that a failed attempt may have reversed asks for a key`, async () => {
    for (const [later, ending, isRefused] of [
      ["allow.seats", "error", true],
      ["allow.seats", "error in a subgraph", true],
      ["allow.mails", "error", false],
      ["allow.seats", "pause", false],
      ["allow.seats", "pause in a subgraph", false],
    ]) {
      const [{ client }, writes] = [await newAgent(dev), []];
      function call(resource, name) {
        const record = () => `${writes.push(name)}`;
        return kind === "tool"
          ? guardTool(client(), write(record, { name }), resource).invoke(ARGS)
          : client().guard({ resource, action: name }, record)(ARGS);
      }
      async function book() {
        await call("allow.seats", "reserve");
        if (ending.startsWith("error") && writes.length > 1) return;
        await call(later, "release");
        if (ending.startsWith("error")) throw new Error("the bank is down");
        interrupt("Go on?");
      }
      const inner = new StateGraph(MessagesAnnotation).addNode("book", book).addEdge(START, "book");
      const graph = graphOfNode(ending.endsWith("subgraph") ? inner.compile() : book);
      await graph.invoke(INPUT, THREAD).catch(() => {});
      const continued = graph.invoke(null, THREAD);
      await (isRefused
        ? assert.rejects(continued, { name: "Misconfigured", detail: /a key/ })
        : continued);
      assert.deepEqual(writes, ["reserve", "release"]);
    }
  });
}

test("the write of a parallel task does not stop the replay of a failed one", async () => {
  const [{ gate }, seats, reserved, finished] = [await newAgent(dev), [], deferred(), deferred()];
  const reserve = gate.guard({ resource: "allow.seats", action: "reserve" }, ({ seat }) =>
    seats.push(seat),
  );
  let outages = 1;
  async function first() {
    reserved.resolve(await reserve({ seat: "A" }));
    await finished.promise;
    if (outages-- > 0) throw new Error("the bank is down");
  }
  async function second() {
    await reserved.promise;
    finished.resolve(await reserve({ seat: "B" }));
  }
  const graph = new StateGraph(MessagesAnnotation)
    .addNode({ first, second })
    .addEdge(START, "first")
    .addEdge(START, "second")
    .compile({ checkpointer: new MemorySaver() });
  await assert.rejects(graph.invoke(INPUT, THREAD), /bank/);
  await graph.invoke(null, THREAD);
  assert.deepEqual(seats, ["A", "B"]);
});
