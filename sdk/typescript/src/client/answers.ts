// Reads the gate's answers, and checks them before anything acts on them.

import { KeyReused, Refused } from "../errors.js";
import { isPlainObject } from "../json.js";

export const IDENTIFIER = /^[A-Za-z0-9_-]{1,255}$/;

export type Body = Record<string, unknown>;

/** An answer that no gate would give. The request is tried again, on the next node. */
export class Malformed extends Error {}

interface Kinds {
  string: string;
  number: number;
  array: unknown[];
}

export function readObject(text: string): Body {
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch {
    throw new Malformed("the answer is not JSON");
  }
  if (!isPlainObject(body)) throw new Malformed("the answer is not a JSON object");
  return body;
}

/** A required member of an answer. */
export function member<K extends keyof Kinds>(body: unknown, name: string, kind: K): Kinds[K] {
  const value = isPlainObject(body) ? body[name] : undefined;
  if ((Array.isArray(value) ? "array" : typeof value) !== kind) {
    throw new Malformed(`the answer has no valid \`${name}\``);
  }
  return value as Kinds[K];
}

/** An id that is safe in paths and headers. If `expected` is given, it must be that id. */
export function identifier(body: unknown, name: string, expected?: string): string {
  const value = member(body, name, "string");
  if (!IDENTIFIER.test(value) || value !== (expected ?? value)) {
    throw new Malformed(`the answer has no valid \`${name}\``);
  }
  return value;
}

/** The first of these values that is a string and not empty, or else an empty string. */
export function firstText(...values: unknown[]): string {
  return values.find((value): value is string => typeof value === "string" && value !== "") ?? "";
}

export function isTemporary(status: number): boolean {
  return status === 408 || status === 429 || status >= 500;
}

/** The error for an answer with a status from 400 to 499. */
export function refusal(status: number, body: Body): Refused {
  const code = body.duplicate_of ? "duplicate_blocked" : firstText(body.code, body.error);
  if (!code) throw new Malformed(`status ${status} without an error code`);
  const field = firstText(body.field);
  const message = firstText(body.message, body.block_reason);
  const Kind = code === "idempotency_key_reused" ? KeyReused : Refused;
  const place = field && !message.startsWith(`${field}: `) ? `${field}: ` : "";
  const error = new Kind(`${status} ${code}: ${place}${message}`);
  return Object.assign(error, { status, code, body });
}
