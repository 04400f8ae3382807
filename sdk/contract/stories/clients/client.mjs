// A program that uses the TypeScript SDK, whose built index.js is its argument. It makes one
// guarded call for each line of its input.

import { once } from "node:events";
import { request } from "node:http";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";

const { Gate } = await import(process.argv[2]);
const gate = new Gate();

async function call({ target_port: port, resource, payload, place, key, join }, signal) {
  let receipt = null;

  async function write(args, execution) {
    const url = `http://127.0.0.1:${port}/write/${place}`;
    const sent = request(url, { method: "POST", signal: execution.signal });
    const [response] = await once(sent.end(JSON.stringify(args)), "response");
    return (receipt = await json(response));
  }

  const options = {
    resource,
    scope: place,
    key: key ?? undefined,
    join: join || undefined,
    hold: "throw",
    undo: { read: () => receipt, restore() {} },
  };
  try {
    const outcome = await gate.guard(options, write).run(payload, { signal });
    return { receipt: outcome.value, intent: outcome.intentId, is_replay: outcome.isReplay };
  } catch (error) {
    const { name, message, forModel = "", intentId } = error;
    return { error: name, message, for_model: forModel, intent: intentId };
  }
}

const calls = new Map();
for await (const line of createInterface({ input: process.stdin })) {
  const command = JSON.parse(line);
  if ("cancel" in command) {
    calls.get(command.cancel).abort();
    continue;
  }
  calls.set(command.id, new AbortController());
  void call(command, calls.get(command.id).signal).then((told) => {
    console.log(JSON.stringify({ id: command.id, ...told }));
  });
}
