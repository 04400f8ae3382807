// Quorum Gate for TypeScript: a write runs only as the gate allows, and at most once.

export type { CallOptions } from "./calls/call.js";
export type { FailureOptions } from "./calls/failures.js";
export type { Guarded, GuardOptions } from "./calls/guard.js";
export type { Outcome } from "./calls/outcome.js";
export type { WriteOptions } from "./calls/plain.js";
export type { Execution } from "./calls/write.js";
export { type Rollbacks, rollbacksOf, type Undo } from "./calls/undo.js";
export type { WorkOptions } from "./calls/worker.js";
export type { IntentFilters } from "./client/bodies.js";
export type { Report, SubmitOptions } from "./client/options.js";
export type { Intent, Order, Phase, Simulation } from "./client/models.js";
export type { Logger } from "./client/settings.js";
export { callContext, type Context } from "./context.js";
export {
  AlreadyDone,
  Blocked,
  Cancelled,
  ChangesRequested,
  Duplicate,
  Expired,
  Frozen,
  GateError,
  Held,
  InDoubt,
  InvalidSignature,
  KeyReused,
  Misconfigured,
  NotDone,
  Refused,
  Rejected,
  Unavailable,
  Undone,
  Unencodable,
} from "./errors.js";
export { Gate, type GateOptions } from "./gate.js";
export type { Json, JsonObject } from "./json.js";
export { inRun } from "./runs.js";
export { verifyWebhook } from "./webhook.js";
export type * as wire from "./wire/index.js";
