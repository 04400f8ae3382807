// Requests to the gate, with the key of the signed-in person.
//
// Promise: numbers keep every digit they were written with, a problem says what to do next, and a
// change that is sent again with the same `once` counts once.

import { counted, setClock } from "./words.js";

/** The key is stored in this tab only, until it is closed or somebody signs out. */
const KEY = "quorum-gate.key";
/** Timeout of a request: enough for a payload of 16 MiB on a slow connection. */
const ANSWER_MS_MAX = 120_000;

export const session = {
    key: () => sessionStorage.getItem(KEY),
    begin: (key) => sessionStorage.setItem(KEY, key),
    end: () => sessionStorage.removeItem(KEY),
};

/** Why there is no answer: the gate's message, and what next. */
export class Problem extends Error {
    constructor({ message, next, status, code, body, requestId }) {
        super(message);
        Object.assign(this, { next, status, code, body: body ?? {}, requestId });
    }
}

/** A browser that rounds numbers would show other values than those that are decided on. */
export function isExact() {
    return typeof JSON.rawJSON === "function";
}

/**
 * Sends a request and returns the body of its answer.
 *
 * `path` is a list of segments; `query` leaves out what has no value; `as` is another key than that
 * of who is signed in.
 */
export async function ask(method, path, { query = {}, body, once, signal, as = session.key() } = {}) {
    const url = new URL(path.map(encodeURIComponent).join("/"), document.baseURI);
    for (const [name, value] of Object.entries(query)) {
        if ((value ?? "") !== "") url.searchParams.set(name, value);
    }
    const headers = as ? { Authorization: `Bearer ${as}` } : {};
    if (body !== undefined) headers["Content-Type"] = "application/json";
    if (once !== undefined) headers["Idempotency-Key"] = once;
    const deadline = AbortSignal.timeout(ANSWER_MS_MAX);
    let answer, text;
    try {
        answer = await fetch(url, {
            method, headers, cache: "no-store", body: body && JSON.stringify(body),
            signal: signal ? AbortSignal.any([signal, deadline]) : deadline,
        });
        text = await answer.text();
    } catch (error) {
        // Whoever asked has left.
        if (signal?.aborted) throw error;
        throw new Problem({
            message: "The gate does not answer.",
            next: method === "GET" ? "Check your connection; another node may answer."
                : "It may have been accepted anyway. Send it again: it counts once.",
        });
    }
    setClock(answer.headers.get("Date"));
    const read = parse(text);
    if (answer.ok && read !== undefined) return read;
    throw refusal(answer, read);
}

/** Does something periodically while the page is visible; failures are skipped. */
export function every(span, signal, work) {
    const timer = setInterval(async () => {
        if (document.hidden) return;
        try {
            await work();
        } catch (error) {
            // The frame notices a key that is no longer valid.
            if (!signal.aborted && !(error instanceof Problem)) throw error;
        }
    }, span);
    signal.addEventListener("abort", () => clearInterval(timer));
}

/** A random idempotency key for one change. */
export function drawOnce() {
    const bytes = crypto.getRandomValues(new Uint8Array(16));
    return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** JSON whose numbers print as they were written; undefined for invalid JSON. */
export function parse(text) {
    const keep = (_, value, { source }) =>
        typeof value === "number" && String(value) !== source ? JSON.rawJSON(source) : value;
    try {
        return JSON.parse(text, keep);
    } catch {
        return undefined;
    }
}

function refusal(answer, body) {
    const { status } = answer;
    if (typeof body?.message !== "string") {
        return new Problem({
            status,
            message: `The answer is not from the gate (status ${status}).`,
            next: "Check what is in front of it, such as a proxy.",
        });
    }
    const code = body.code ?? body.error;
    const wait = Number(answer.headers.get("Retry-After")) || 1;
    const next = whatNext(status, body.outcome, wait);
    return new Problem({
        status, code, body, next, message: sentence(body.message), requestId: body.request_id,
    });
}

/** What to do next, where the gate's message does not say it. */
function whatNext(status, outcome, wait) {
    if (outcome === "unknown") return "Send it again: it counts once.";
    if (status === 401) {
        return "It may be mistyped, have expired or been replaced. An admin creates a new one: "
            + "`qgate agent rotate-key`.";
    }
    if (status === 403) return "Sign in with another key, or ask somebody with the right role.";
    if (status === 429 || status === 503 || status === 507) {
        return `Nothing was changed. Try again in ${counted(wait, "second")}.`;
    }
    if (status >= 500) return "Try again; if it persists, see the node's log.";
    return undefined;
}

/** The gate's messages start in lower case and have no full stop, to fit into sentences. */
function sentence(message) {
    // An id or a field stays unchanged.
    const begun = message.replace(/^[a-z](?=[a-z]*[ ,])/, (letter) => letter.toUpperCase());
    return /[.!?]$/.test(begun) ? begun : `${begun}.`;
}
