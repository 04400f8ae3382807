// Requests to the gate, with the key or the session cookie of the signed-in person.
//
// Promise: numbers keep every digit they were written with, a problem says what to do next, and a
// change that is sent again with the same `once` counts once.

import { counted, setClock } from "./words.js";

/** Where no session can stand for a key, the key is stored in this tab, until it is closed or somebody signs out. */
const KEY = "quorum-gate.key";
/** The cookie of a session counts only with this proof, which no other port of the host gets. */
const PROOF = "quorum-gate.session-proof";
/** Timeout of a request: enough for a payload of 16 MiB on a slow connection. */
const ANSWER_MS_MAX = 120_000;
/** What a proxy answers for a node that it cannot reach. */
const NO_UPSTREAM = [502, 503, 504];

export const session = {
    key: () => sessionStorage.getItem(KEY),
    begin: (key) => sessionStorage.setItem(KEY, key),
    end: () => sessionStorage.removeItem(KEY),
    proof: () => localStorage.getItem(PROOF),
    keepProof: (proof) => localStorage.setItem(PROOF, proof),
    dropProof: () => localStorage.removeItem(PROOF),
};

/**
 * Whether the node serves. `outage` is null, `no_answer` or `no_quorum`; the events `lost` and `back`
 * announce its changes.
 */
export const connection = Object.assign(new EventTarget(), {
    outage: null,
    set(outage) {
        if (outage === this.outage) return;
        this.outage = outage;
        this.dispatchEvent(new Event(outage === null ? "back" : "lost"));
    },
});

/** Why there is no answer: the gate's message, and what next. */
export class Problem extends Error {
    constructor({ message, next, status, code, body, requestId, outage }) {
        super(message);
        Object.assign(this, { next, status, code, body: body ?? {}, requestId, outage });
    }

    /** The frame reports this, so a poll need not. */
    get isOffline() {
        return this.outage !== undefined;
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
 * of who is signed in; `withinMs` is its timeout.
 */
export async function ask(method, path, options = {}) {
    try {
        return await exchange(method, path, options);
    } catch (error) {
        if (error.isOffline) connection.set(error.outage);
        throw error;
    }
}

async function exchange(method, path, options) {
    const { query = {}, body, once, signal, as = session.key(), withinMs = ANSWER_MS_MAX } = options;
    const url = new URL(path.map(encodeURIComponent).join("/"), document.baseURI);
    for (const [name, value] of Object.entries(query)) {
        if ((value ?? "") !== "") url.searchParams.set(name, value);
    }
    // The cookie counts only with this header, which no other site can make a browser send.
    const headers = { "Gate-Session": "cookie", "Qgate-Channel": "page" };
    if (as !== null) headers.Authorization = `Bearer ${as}`;
    else if (session.proof() !== null) headers["Gate-Session-Proof"] = session.proof();
    if (body !== undefined) headers["Content-Type"] = "application/json";
    if (once !== undefined) headers["Idempotency-Key"] = once;
    const deadline = AbortSignal.timeout(withinMs);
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
        throw noAnswer(method);
    }
    setClock(answer.headers.get("Date"));
    const read = answer.status === 204 ? {} : parse(text);
    if (answer.ok && read !== undefined) return read;
    if (NO_UPSTREAM.includes(answer.status) && read?.request_id === undefined) throw noAnswer(method);
    throw refusal(answer, read, as !== null);
}

function noAnswer(method) {
    return new Problem({
        outage: "no_answer", message: "The gate does not answer.",
        next: method === "GET" ? "Check your connection; another node may answer."
            : "It may have been accepted anyway. Send it again: it counts once.",
    });
}

/**
 * Does something periodically while the page is visible and the node answers, and as soon as they are
 * again; failures are skipped.
 */
export function every(span, signal, work) {
    let isBusy = false;
    const turn = async () => {
        if (document.hidden || connection.outage === "no_answer" || isBusy) return;
        isBusy = true;
        try {
            await work();
        } catch (error) {
            skip(error);
        } finally {
            isBusy = false;
        }
    };
    if (signal.aborted) return;
    const timer = setInterval(turn, span);
    connection.addEventListener("back", turn, { signal });
    document.addEventListener("visibilitychange", turn, { signal });
    signal.addEventListener("abort", () => clearInterval(timer));
}

/** Ignores a failed read that a poll repeats: the frame reports outages and keys that have ended. */
export function skip(error) {
    if (!(error instanceof Problem) && error.name !== "AbortError") throw error;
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

function refusal(answer, body, hasKey) {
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
    const next = code === "intent_restricted" ? undefined : whatNext(status, body.outcome, wait, hasKey);
    return new Problem({
        status, code, body, next, message: sentence(body.message), requestId: body.request_id,
        outage: code === "no_quorum" ? code : undefined,
    });
}

/** What to do next, where the gate's message does not say it. */
function whatNext(status, outcome, wait, hasKey) {
    if (outcome === "unknown") return "Send it again: it counts once.";
    if (status === 401 && !hasKey) return "Sign in again.";
    if (status === 401) {
        return "It may be mistyped, have expired or been replaced. An admin creates a new one: "
            + "`qgate agent rotate-key`.";
    }
    if (status === 403) return "Ask somebody with the right role, or an admin.";
    if (status === 429 || status === 503 || status === 507) {
        return `Nothing was changed. Try again in ${counted(wait, "second")}.`;
    }
    if (status >= 500) return "Try again; if it persists, see the node's log.";
    return undefined;
}

/** The gate's messages start in lower case and have no full stop, to fit into sentences. */
export function sentence(message) {
    // An id or a field stays unchanged.
    const begun = message.replace(/^[a-z](?=[a-z]*[ ,])/, (letter) => letter.toUpperCase());
    return /[.!?]$/.test(begun) ? begun : `${begun}.`;
}
