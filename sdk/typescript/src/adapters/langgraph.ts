// Guards tools of LangGraph.js and of LangChain's `createAgent`.
//
// LangGraph resumes a run by starting the interrupted node again. The tool then submits under the
// same key, so a resume creates no second intent, and a resume alone approves nothing.

import { randomUUID } from "node:crypto";
import { inspect } from "node:util";
import { AIMessage, type BaseMessage, ToolMessage } from "@langchain/core/messages";
import {
  DynamicStructuredTool,
  type StructuredTool,
  type ToolRunnableConfig,
} from "@langchain/core/tools";
// A named import that an old version lacks would fail before `checkFramework` can say why.
import * as langgraph from "@langchain/langgraph";
import { withNote } from "../calls/outcome.js";
import { type Step, takeStep } from "../calls/steps.js";
import { DENIED } from "../calls/send.js";
import type { Held } from "../errors.js";
import type { Gate } from "../gate.js";
import { isPlainObject } from "../json.js";
import { currentRun, unreadResumes } from "./langgraph-internals.js";
import {
  awaitsPeople,
  drain,
  type Ending,
  GuardedTool,
  type Invocation,
  isHeld,
  isUnique,
  type ToolOptions,
  withdrawIfHeld,
} from "./tool-call.js";
import { checkFramework } from "./versions.js";

export type { ToolOptions };

/** The value of the interrupt with which a held call pauses its run. */
export interface GateInterrupt {
  intentId: string;
  url: string;
  reason: string;
}

/** A `ToolNode` adds the graph's state. */
type Config = ToolRunnableConfig & { state?: unknown };

/** The method that subclasses of `StructuredTool` implement. It gets validated arguments. */
interface Implementation {
  _call(args: unknown, runManager: unknown, config: Config): Promise<unknown>;
}

const guardedNames = new Set<string>();

/** Returns a guarded copy of the tool. The original stays unguarded. */
export function guardTool<Args = Record<string, unknown>>(
  gate: Gate,
  tool: StructuredTool,
  target: string | ToolOptions<Args>,
): DynamicStructuredTool {
  checkFramework(gate, "langgraph", [langgraph.getConfig, langgraph.getCurrentTaskInput]);
  const guarded = new GuardedTool(gate, tool.name, tool.schema, target);
  guardedNames.add(tool.name);
  const hasArtifact = tool.responseFormat === "content_and_artifact";
  const resource = typeof target === "string" ? target : target.resource;

  async function func(args: unknown, runManager: unknown, config: Config = {}): Promise<unknown> {
    const run = currentRun(config.toolCall?.id === undefined ? undefined : config.toolCall);
    const step =
      run && takeStep(run, inspect([resource, tool.name, args], { depth: null, sorted: true }));
    try {
      return await runStep(args, runManager, config, step);
    } catch (error) {
      if (!langgraph.isGraphInterrupt(error)) step?.release();
      throw error;
    }
  }

  async function runStep(
    args: unknown,
    runManager: unknown,
    config: Config,
    step: Step | undefined,
  ): Promise<unknown> {
    const isTold = guarded.hold === "tell" || (guarded.hold === "pause" && sharesItsNode(config));
    // If another tool invokes this one, the config describes the call of that tool.
    const sent: unknown = config.toolCall?.name === tool.name ? config.toolCall.args : undefined;
    const isMadeByNode = sent === undefined;
    const call = { ...invocation(args, config, step?.position), sent, isTold, isMadeByNode };
    let artifact: unknown;
    const invoke = async (approved: unknown) => {
      const output = await (tool as unknown as Implementation)._call(approved, runManager, config);
      let content = await drain(output, "return value");
      if (hasArtifact) [content, artifact] = content as unknown[];
      if (ToolMessage.isInstance(content) && content.status === "error") {
        throw new Error(content.text);
      }
      return content;
    };
    const mayPause = guarded.hold === "pause" && !isTold;
    const readDenial = mayPause ? denialReader() : undefined;
    let ending = await guarded.run({ ...call, readDenial }, invoke, { record: recordable });
    if (mayPause && isHeld(ending) && awaitsPeople(ending.error)) {
      const isDenied = pauseIfPossible(ending.error) === "denied";
      if (isDenied) await guarded.withdraw(ending.error.intentId, DENIED);
      ending = await guarded.run({ ...call, isDenied }, invoke, {
        record: recordable,
        waits: !isDenied,
      });
    }
    if (isHeld(ending)) step?.release();
    const content = contentOf(ending, tool.name, config.toolCall?.id);
    return hasArtifact ? [content, artifact] : content;
  }

  const { name, description, schema, returnDirect, responseFormat, verboseParsingErrors } = tool;
  const { metadata, tags, callbacks, extras, defaultConfig } = tool;
  const copy: DynamicStructuredTool = new DynamicStructuredTool({
    ...{ name, description, schema, returnDirect, responseFormat, verboseParsingErrors },
    ...{ metadata, tags, callbacks, extras, defaultConfig, func },
  });
  return withCopiedInput(copy);
}

/**
 * Before a follow-up message, this withdraws the paused calls that are still held, and returns
 * whether to resume the run, so that the approved calls write and the model learns of the others.
 */
export async function withdrawHeld(
  gate: Gate,
  state: { tasks: readonly { interrupts: readonly { value?: unknown }[] }[] },
): Promise<boolean> {
  let isPaused = false;
  for (const { value } of state.tasks.flatMap(({ interrupts }) => interrupts)) {
    if (!isPlainObject(value) || typeof value.intentId !== "string" || !value.url) continue;
    await withdrawIfHeld(gate, value.intentId);
    isPaused = true;
  }
  return isPaused;
}

/** Steps are counted for each `toolCall` object, but a retry of a model's call is the same step. */
function withCopiedInput(tool: DynamicStructuredTool): DynamicStructuredTool {
  const invoke = tool.invoke.bind(tool);
  tool.invoke = (input, config) =>
    invoke(isPlainObject(input) ? Object.assign({}, input) : input, config);
  return tool;
}

function invocation(args: unknown, config: Config, position: number | undefined): Invocation {
  const thread: unknown = config.configurable?.thread_id;
  const [messages, callId] = [messagesOf(config), config.toolCall?.id];
  const turn = messages.findLastIndex((message) => AIMessage.isInstance(message));
  const hasThread = typeof thread === "string" || typeof thread === "number";
  // Without the model's message, only the graph's task tells turns apart and survives a resume.
  const needsTask = turn < 0 && !isUnique(callId ?? "", config.toolCall?.name ?? "");
  const task: unknown = needsTask ? config.metadata?.langgraph_checkpoint_ns : undefined;
  // A call that a node makes by hand has no id, but a resume makes it at the same position.
  const id = callId ?? (task ? position : undefined);
  // The calls inside another tool all have the id of that tool's call.
  const repeat = callId !== undefined && position !== 1 ? [position] : [];
  return {
    args,
    // Without a thread, the id of its first message is all that identifies a conversation.
    conversation: hasThread ? `thread ${thread}` : `message ${messages[0]?.id ?? randomUUID()}`,
    run: hasThread ? String(thread) : messages[0]?.id,
    // Some providers number their calls from 0 in each turn.
    identity: [messages[turn]?.id ?? task ?? turn, id ?? randomUUID(), ...repeat],
    signal: config.signal,
  };
}

function messagesOf({ state }: Config): BaseMessage[] {
  const messages = isPlainObject(state) ? state.messages : state;
  return Array.isArray(messages) ? (messages as BaseMessage[]) : [];
}

/** Whether other calls run in the same task. A resume would run the unguarded ones again. */
function sharesItsNode(config: Config): boolean {
  try {
    const input = langgraph.getCurrentTaskInput(config);
    if (isPlainObject(input) && "lg_tool_call" in input) return false;
    if (config.state !== undefined) return lastCalls(messagesOf(config)).length > 1;
    // Without a `ToolNode`, the node is taken to run the calls that its input ends with.
    const calls = lastCalls(messagesOf({ state: input }).slice(-1));
    return calls.length > 1 && calls.some(({ name }) => !guardedNames.has(name));
  } catch {
    // The node was invoked outside a graph.
    return false;
  }
}

function lastCalls(messages: BaseMessage[]): { name: string }[] {
  return messages.findLast((message) => AIMessage.isInstance(message))?.tool_calls ?? [];
}

/** Returns only if a resume has denied the call, or if the run has no checkpointer or graph. */
function pauseIfPossible({ intentId, url, detail }: Held): "denied" | "impossible" {
  try {
    // `interrupt` returns the values of earlier resumes, none of which approves anything.
    for (;;) {
      const resume: unknown = langgraph.interrupt<GateInterrupt>({ intentId, url, reason: detail });
      if (isDenial(resume)) return "denied";
    }
  } catch (error) {
    if (langgraph.isGraphInterrupt(error)) throw error;
    return "impossible";
  }
}

/** Looks for a denial at once, before a parallel call can consume it. Reading it never pauses. */
function denialReader(): (() => boolean) | undefined {
  const unread = unreadResumes();
  const position = unread.findIndex(isDenial);
  if (position < 0) return undefined;
  return () => {
    const later = unread.length - position - 1;
    for (let left = unreadResumes().length; left > later; left--) langgraph.interrupt(undefined);
    return true;
  };
}

/** `false`, or a rejection in the form that LangChain's own review of tool calls takes. */
function isDenial(resume: unknown): boolean {
  if (!isPlainObject(resume)) return resume === false;
  return resume.type === "reject" || [resume.decisions].flat().some(isDenial);
}

/** The gate keeps what the model reads, but no artifact and no update of the graph's state. */
function recordable(content: unknown): unknown {
  const message = toolMessageIn(content);
  if (message) return message.content;
  return langgraph.isCommand(content) ? "The tool was carried out." : content;
}

function toolMessageIn(content: unknown): ToolMessage | undefined {
  const update: unknown = langgraph.isCommand(content) ? content.update : undefined;
  const candidates: unknown[] = isPlainObject(update) ? [update.messages].flat() : [content];
  return candidates.findLast((candidate) => ToolMessage.isInstance(candidate));
}

function contentOf(ending: Ending<unknown>, name: string, callId: string | undefined): unknown {
  if (ending.kind === "recorded") return withNote(ending.result, ending.note);
  if (ending.kind === "stopped") {
    if (callId === undefined) return ending.note;
    return new ToolMessage({ name, tool_call_id: callId, content: ending.note, status: "error" });
  }
  const content = ending.result;
  const message = toolMessageIn(content);
  if (message) message.content = withNote(message.content, ending.note);
  return message || langgraph.isCommand(content) ? content : withNote(content, ending.note);
}
