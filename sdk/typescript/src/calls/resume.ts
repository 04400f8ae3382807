// Continues a call by its intent's id.

import type { Intent } from "../client/models.js";
import { Misconfigured } from "../errors.js";
import { isPlainObject } from "../json.js";
import { type AnyCall, Call, type CallOptions, MEMBER } from "./call.js";
import type { Outcome } from "./outcome.js";
import { hasOriginOf, isIntentOf, submittedPayload } from "./paused.js";
import { run, type Runner } from "./run.js";
import { guardParts } from "./undo.js";
import type { Perform } from "./write.js";

export type ResumeOptions<Args> = Pick<CallOptions<Args, never>, "undo" | "scope" | "key">;

export async function resume<Args extends object, Result>(
  gate: Runner,
  intent: Intent,
  given: Perform<Args, Result>,
  { undo, scope, key }: ResumeOptions<Args>,
): Promise<Outcome<Result>> {
  const guard = guardParts.get(given) as
    { options: CallOptions<Args, Result>; perform: Perform<Args, Result> } | undefined;
  const { resource = "", trigger, action, metadata } = intent.raw;
  const stated = guard?.options ?? {
    resource,
    trigger: trigger ?? undefined,
    action,
    metadata: withoutMember(metadata),
  };
  const options: CallOptions<Args, Result> = {
    ...stated,
    ...(undo && { undo }),
    ...(scope !== undefined && { scope }),
    ...(key !== undefined && { key }),
  };
  const payload = (await submittedPayload(gate, intent)) ?? {};
  const args = withLabels(payload, intent, options.context) as Args;
  if (guard || scope !== undefined || gate.requiresScope) {
    await refuseForeign(gate, intent, forms(intent, options, args));
  }
  const call = new Call({ ...options, hold: "throw", timeoutMs: 0, join: true }, args);
  call.resumes = intent.id;
  return run(gate, call, { perform: guard?.perform ?? given });
}

/** The call as a guard submits it, and as a tool does in the conversation that names the run. */
function forms<Args extends object, Result>(
  { raw: { run } }: Intent,
  options: CallOptions<Args, Result>,
  args: Args,
): Call<Args, Result>[] {
  const conversations = run === undefined ? [] : [run, `thread ${run}`];
  const origins = conversations.map((conversation) => ({ conversation, callId: undefined }));
  return [undefined, ...origins].map((origin) => new Call(options, args, origin));
}

async function refuseForeign(gate: Runner, intent: Intent, calls: AnyCall[]): Promise<void> {
  if (calls.some((call) => hasOriginOf(gate, call, intent))) return;
  for (const call of calls) if (await isIntentOf(gate, call, intent)) return;
  throw intent.explain(
    Misconfigured,
    `the intent is in phase ${intent.phase}, and was submitted with another scope, key, action ` +
      "or API key. Pass the guarded function that made the call, or its scope and key",
  );
}

/** Adds the arguments that a guard has sent as context. */
function withLabels(payload: unknown, { raw: { context } }: Intent, names: unknown): unknown {
  if (!Array.isArray(names) || !isPlainObject(context) || !isPlainObject(payload)) return payload;
  const labels = Object.entries(context).filter(([name]) => names.includes(name));
  return { ...Object.fromEntries(labels), ...payload };
}

function withoutMember(metadata: unknown): Record<string, unknown> | undefined {
  const members = Object.entries(isPlainObject(metadata) ? metadata : {});
  const own = members.filter(([name]) => name !== MEMBER);
  return own.length > 0 ? Object.fromEntries(own) : undefined;
}
