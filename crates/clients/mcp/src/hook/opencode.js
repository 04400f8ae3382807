// A plugin for opencode that checks each tool call with Quorum Gate.
// `qgate hook settings --agent opencode` prints it. opencode silently skips a plugin that fails to
// load, so this file has no dependencies.

import { execFile } from "node:child_process";

/**
 * @typedef {Record<string, any>} Json
 * @typedef {{ tool: string, sessionID: string, callID: string, args?: Json }} Call
 */

/**
 * The command for each event, and its time-out in milliseconds.
 * @type {Record<string, { words: string[], timeout: number }>}
 */
const COMMANDS = {};

/**
 * Runs `qgate hook ask`, and throws unless it says to proceed.
 * @param {string} name
 * @param {Json} event
 * @param {AbortSignal} [signal]
 * @returns {Promise<Json>}
 */
async function ask(name, event, signal) {
  const { words, timeout } = COMMANDS[name];
  const options = { timeout, signal, maxBuffer: Infinity };
  const printed = await new Promise((resolve, reject) => {
    const child = execFile(words[0], words.slice(1), options, (error, stdout, stderr) => {
      if (!error) return resolve(stdout);
      const why = `Quorum Gate cannot check this call: ${error.message}. Nothing was done.`;
      reject(new Error(stderr?.trim() || `${why} Tell the user.`));
    });
    // The callback above reports a command that has ended early.
    child.stdin?.on("error", () => {});
    child.stdin?.end(JSON.stringify({ hook_event_name: name, ...event }));
  });
  const answer = JSON.parse(printed);
  if (answer.decision !== "proceed") throw new Error("Quorum Gate did not allow the call.");
  return answer;
}

/** @param {{ directory: string }} project */
export const QuorumGate = async ({ directory }) => {
  /**
   * For each busy session, what ends its waits for a reviewer.
   * @type {Map<string, AbortController>}
   */
  const sessions = new Map();
  /**
   * opencode does not wait for `event`, but a report must arrive before a repeat of its call.
   * @type {Promise<Json>}
   */
  let reported = Promise.resolve({});

  /** @type {(name: string, event: Json) => Promise<Json>} */
  const report = (name, event) =>
    (reported = reported.then(() => ask(name, event)).catch(() => ({})));

  /** @param {Call} call */
  const described = (call) => ({
    session_id: call.sessionID,
    cwd: directory,
    tool_use_id: call.callID,
    tool_name: call.tool,
  });

  return {
    /** @type {(call: Call, output: { args: Json }) => Promise<void>} */
    "tool.execute.before": async (call, { args }) => {
      const session = sessions.get(call.sessionID) ?? new AbortController();
      sessions.set(call.sessionID, session);
      await reported;
      const event = { ...described(call), tool_input: args };
      const { tool_input: revised } = await ask("tool.execute.before", event, session.signal);
      if (!revised) return;
      // The tool gets this very object, so replacing `output.args` would change nothing.
      for (const name of Object.keys(args)) delete args[name];
      Object.assign(args, revised);
    },

    /** @type {(call: Call, output?: Json) => Promise<void>} */
    "tool.execute.after": async (call, output) => {
      const event = { ...described(call), tool_input: call.args, tool_response: output };
      const { additionalContext: text } = await report("tool.execute.after", event);
      if (!text || !output) return;
      // The tools of MCP servers return a list.
      if (Array.isArray(output.content)) output.content.push({ type: "text", text });
      else output.output += `\n\n${text}`;
    },

    /** @param {{ event: Json }} input */
    event: async ({ event: { type, properties } }) => {
      const part = type === "message.part.updated" ? properties.part : undefined;
      if (part?.type === "tool" && part.state.status === "error") {
        await report("tool.execute.error", { ...described(part), error: part.state.error });
      } else if (type === "session.idle") {
        sessions.get(properties.sessionID)?.abort();
        sessions.delete(properties.sessionID);
        await report("session.idle", { session_id: properties.sessionID });
      }
    },

    dispose: async () => {
      await reported;
    },
  };
};
