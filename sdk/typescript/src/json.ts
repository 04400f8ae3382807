// Copies values that JSON can show truthfully, and refuses all others.
//
// `JSON.stringify` turns NaN into null and a Map into {}, and lets `toJSON` show anything. A
// reviewer would then approve something other than what the function gets.

import { createHash } from "node:crypto";
import { types } from "node:util";
import { oneLine, Unencodable } from "./errors.js";

export type Json = null | boolean | number | string | Json[] | JsonObject;
export interface JsonObject {
  [name: string]: Json;
}

const DEPTH_MAX = 100;
/** More than fit into a request of 16 MiB. */
const VALUES_MAX = 8 * 1024 * 1024;
/** From here on, JSON shows a number with an exponent, and so claims no exact digits. */
const EXPONENT_FROM = 1e21;

/** A JSON copy of the value, in which dates are ISO 8601 strings. `name` appears in errors. */
export function encode(value: unknown, name: string): Json {
  return copy(value, name, (date) => date.toISOString()) as Json;
}

/** A copy that has exactly what `encode` shows, but in which dates are still dates. */
export function snapshot<T>(value: T, name: string): T {
  return copy(value, name, (date) => new Date(date.getTime())) as T;
}

/** A JSON copy of a value that has to come back from JSON unchanged, and so has no dates. */
export function encodeExactly(value: unknown, name: string): Json {
  return copy(value, name, () => {
    throw new Unencodable(`${name} has a date, which would come back as a string`);
  }) as Json;
}

/** Whether the value is an object literal, also one of another realm. */
export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** JSON text that does not depend on the order of members, which the gate and stores change. */
export function canonical(value: unknown): string {
  return JSON.stringify(value, (_, member: unknown) =>
    isPlainObject(member)
      ? Object.fromEntries(Object.entries(member).sort(([a], [b]) => (a < b ? -1 : 1)))
      : member,
  );
}

/** The SHA-256 of the canonical text, in hexadecimal. */
export function digest(value: unknown): string {
  return createHash("sha256").update(canonical(value)).digest("hex");
}

export function same(one: unknown, other: unknown): boolean {
  return canonical(one) === canonical(other);
}

function copy(root: unknown, name: string, copyDate: (date: Date) => unknown): unknown {
  const path: (string | number)[] = [];
  let count = 0;

  function refuse(problem: string): never {
    const steps = path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`));
    throw new Unencodable(`${name}${oneLine(steps.join(""), 200)} ${problem}`);
  }

  function visitMember(step: string | number, value: unknown): unknown {
    if (path.push(step) > DEPTH_MAX) refuse("contains itself, or is nested too deeply");
    const copied = visit(value);
    path.pop();
    return copied;
  }

  function visit(value: unknown): unknown {
    if (++count > VALUES_MAX) refuse("is too large for a request");
    if (value === null || typeof value === "boolean") return value;
    if (typeof value === "string") {
      return value.isWellFormed() ? value : refuse("is not valid Unicode");
    }
    if (typeof value === "number") {
      if (!Number.isFinite(value)) refuse(`is ${value}`);
      if (Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) < EXPONENT_FROM) {
        refuse("is an integer that is too large to be exact; use a string");
      }
      // JSON has no negative zero.
      return value + 0;
    }
    if (Array.isArray(value)) return Array.from(value, (item, index) => visitMember(index, item));
    if (types.isDate(value)) {
      return Number.isNaN(value.getTime()) ? refuse("is an invalid date") : copyDate(value);
    }
    if (!isPlainObject(value)) refuse(`is ${kindOf(value)}`);
    const symbols = Object.getOwnPropertySymbols(value);
    if (symbols.some((symbol) => Object.prototype.propertyIsEnumerable.call(value, symbol))) {
      refuse("has a symbol as the name of a member");
    }
    const members = Object.entries(value).filter(([, member]) => member !== undefined);
    return Object.fromEntries(
      members.map(([key, member]) => [visit(key), visitMember(key, member)]),
    );
  }

  return visit(root);
}

function kindOf(value: unknown): string {
  if (value === undefined) return "undefined";
  if (typeof value !== "object") return `a ${typeof value}`;
  const { constructor } = value as { constructor?: { name?: string } };
  return `an instance of ${constructor?.name ?? "a class"}`;
}
