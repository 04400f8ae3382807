// Numbers, times and the terms of docs/reference/glossary.md, as people read them.

import { el } from "./dom.js";

const WHOLE = new Intl.NumberFormat("en");
const LOCAL = new Intl.DateTimeFormat("en", {
    year: "numeric", month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", hourCycle: "h23",
    timeZoneName: "short",
});
const SECOND = 1_000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE, DAY = 24 * HOUR;

/** How far the gate's clock is ahead of this machine's, in milliseconds. */
let clockAhead = 0;

/** Takes the gate's time from an answer's `Date`. */
export function setClock(date) {
    const at = Date.parse(date ?? "");
    if (!Number.isNaN(at)) clockAhead = at - Date.now();
}

/** The gate's time after this many milliseconds. */
export function later(span) {
    return new Date(Date.now() + clockAhead + span).toISOString();
}

/** Whether the gate's clock has reached a time. */
export function isPast(time) {
    return Date.parse(time) <= Date.now() + clockAhead;
}

export function count(number) {
    return typeof number === "number" ? WHOLE.format(number) : String(number ?? "");
}

/** `1 record`, `847 records`. */
export function counted(number, one, many = `${one}s`) {
    return `${count(number)} ${number === 1 ? one : many}`;
}

export function capitalized(word) {
    return String(word ?? "").replace(/^./, (letter) => letter.toUpperCase());
}

/** A decimal with thousands separators and all of its digits: `58,000.50`. Any other text stays as it is. */
export function decimal(text) {
    const [, sign, whole, fraction = ""] = /^(-?)([1-9]\d*)(\.\d+)?$/.exec(text) ?? [];
    return whole === undefined ? String(text) : `${sign}${WHOLE.format(BigInt(whole))}${fraction}`;
}

/** An amount of a budget: `1,000 EUR`, `1 record`. */
export function inUnit(number, unit) {
    return `${decimal(number)}${unit ? `\u00a0${unit === "records" && number === "1" ? "record" : unit}` : ""}`;
}

/** The period of a budget after a space, unless its name has it. */
export function windowOf({ budget: name, window }) {
    return name.includes(window) ? "" : ` ${window}`;
}

/** A value exactly as JSON has it, so that 12, "12", "" and null are four things. */
export function exact(value) {
    return JSON.stringify(value) ?? "null";
}

/** The beginning of a digest. */
export function short(digest) {
    return `${String(digest).slice(0, 12)}…`;
}

/** A time in the reader's time zone: `Nov 27, 2026, 15:03 GMT+1`. */
export function localTime(time) {
    return time ? LOCAL.format(new Date(time)) : "";
}

/** `2026-11-27 14:03:22 UTC`, for the audit trail, which is compared with logs. */
export function utc(time) {
    return time ? `${time.slice(0, 10)} ${time.slice(11, 19)} UTC` : "";
}

/** How long ago, or until when; it updates by itself, and has the exact time as its title. */
export function when(time) {
    if (!time) return null;
    return el("time", { datetime: time, title: localTime(time) }, relative(time));
}

/** Updates all times. */
export function moveTimes() {
    for (const node of document.querySelectorAll("time:not(.fixed)")) {
        node.textContent = relative(node.dateTime);
    }
}

function relative(time) {
    const span = Date.parse(time) - Date.now() - clockAhead;
    const size = Math.abs(span);
    if (size < 5 * SECOND) return span < SECOND ? "just now" : "now";
    const [unit, name] = size < MINUTE ? [SECOND, "second"]
        : size < HOUR ? [MINUTE, "minute"]
        : size < 2 * DAY ? [HOUR, "hour"] : [DAY, "day"];
    const text = counted(Math.floor(size / unit), name);
    return span < 0 ? `${text} ago` : `in ${text}`;
}

/** Bytes in the largest unit that leaves a digit before the point. */
export function bytes(number) {
    if (typeof number !== "number") return "";
    const units = ["B", "KiB", "MiB", "GiB", "TiB"];
    let at = 0;
    for (; number >= 1_024 && at < units.length - 1; at += 1) number /= 1_024;
    return `${number.toFixed(number < 10 && at > 0 ? 1 : 0)} ${units[at]}`;
}

/** Every phase: its name, its tone, and what is true of an intent in it. */
export const PHASES = {
    held: ["Awaiting approval", "warn", "is awaiting approval"],
    allowed: ["Allowed", "good", "may be carried out and has not started"],
    claimed: ["Running", "good", "is being carried out"],
    in_doubt: ["Outcome unknown", "bad", "may or may not have happened"],
    succeeded: ["Succeeded", "good", "was carried out"],
    delivered: ["Delivered", "good", "was carried out"],
    failed: ["Failed", "bad", "was not carried out, or not completely"],
    blocked: ["Blocked", "bad", "is forbidden by policy"],
    rejected: ["Rejected", "bad", "was rejected by a person"],
    cancelled: ["Cancelled", "", "was withdrawn"],
    superseded: ["Superseded", "", "was replaced by another one"],
    expired: ["Expired", "", "was not decided or started in time"],
};

/** A phase as a mark. */
export function mark(phase) {
    const [name, tone] = PHASES[phase] ?? [phase, ""];
    return el("span", { class: `mark ${tone}` }, name);
}

/** Precedes the name of a verified user. It is a badge, because an agent can put any words into a name. */
export function verifiedMark() {
    return el("span", { class: "mark good" }, "Verified user");
}

/** The resource of the intents that are undos. */
export const UNDO_RESOURCE = "qgate.undo";

/** Who decided an intent, as `qgate intent list` says it. */
export function decidedBy({ kind, names }) {
    const verb = { approval: "approved", confirmation: "confirmed", rejection: "rejected", cancellation: "cancelled" };
    return kind in verb ? `${verb[kind]} by ${names.join(", ") || "the gate"}` : kind.replace("_", " ");
}

/** The effect of a failure. */
export const EFFECTS = {
    none: "nothing was done",
    partial: "a part was done",
    unknown: "it is unknown what was done",
};

/** Why an allowed intent does not start now, whatever people decide. */
export const HELD_BACK = {
    submitter_suspended: "The requesting agent is suspended. Nothing starts until it is resumed.",
    submitter_revoked: "The requesting agent is revoked, so this will never start. Cancel it.",
    frozen: "A freeze stops it: it starts by itself once the freeze has ended.",
    not_its_turn: "An earlier intent in its queue must finish first.",
    lookup_unavailable: "A look-up does not answer. The gate retries it, and the approvals still count.",
    destination_paused: "Calls to its destination are failing: the circuit breaker is open.",
    secret_unavailable: "The gate cannot get a secret or an access token for its destination.",
};
