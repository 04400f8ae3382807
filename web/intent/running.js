// How an intent is carried out: by whom, with which promise, and its result.

import { ask } from "../api.js";
import { el, facts, prose } from "../dom.js";
import { HELD_BACK, count, localTime } from "../words.js";
import { isGuardedRollback } from "./payload.js";
import { isOpen } from "./story.js";

/** Who carries it out, and when; null where the reader may not know. */
export function runs({ carried_out_by: by, phase, undoes, id }) {
    if (by === null) return null;
    if (by.kind === "worker") return ["handed to a worker by destination ", el("code", null, by.name)];
    // No agent is waiting to start a rollback.
    const onRequest = undoes ? ["once its requester or an admin runs ", el("code", null, `qgate intent execute ${id}`)]
        : "when its agent asks for it";
    const at = by.execute === "on_approval" ? "as soon as it is allowed" : onRequest;
    return [by.method && `${by.method} `, el("code", null, by.url), ["held", "allowed"].includes(phase) && [" ", at]];
}

/** The newest order, for those who may read it; null without one. */
export async function readOrder(intent, signal) {
    if (intent.execution_id === null) return null;
    return ask("GET", ["v1", "executions", intent.execution_id], { signal });
}

/** Why an order was given back, while the intent waits for the next. */
function why({ phase }, events) {
    const last = events.findLast((event) => event.event_type === "execution_given_back");
    return phase === "allowed" && last?.metadata.reason;
}

/** What happens to a list of records or mails that is interrupted. */
const PARTIAL = {
    all_or_nothing: "all or nothing is written",
    resumable: "it resumes where it stopped, and writes nothing twice",
    rest_is_left: "the rest is listed and not written",
};

export function running({ intent, events, order }, me) {
    const { carried_out_by: by, held_back: back } = intent;
    const isAhead = isOpen(intent);
    if (!isAhead && order === null) return null;
    const result = order?.result;
    // The destination is today's, which may not be the one that served an intent that is over.
    const plan = isAhead ? [
        ["Runs", runs(intent)], ["Guarantee", by && prose(by.promise)],
        ["If interrupted", PARTIAL[by?.partial_failure]],
    ] : [];
    return el("section", { "aria-labelledby": "running" },
        el("h2", { id: "running" }, isAhead ? "How it is carried out" : "Execution"),
        back !== null && el("p", { class: "notice warn" }, HELD_BACK[back] ?? back, intent.frozen_by &&
            [" ", el("a", { href: "#/freezes" }, el("code", null, intent.frozen_by))]),
        isAhead && by === null && me.reads
            && el("p", null, "Once it is allowed, ",
                isGuardedRollback(intent) ? "it waits for a worker that restores this function."
                    : "the agent or a worker carries it out."),
        facts([
            ...plan,
            ["Waiting because", intent.pause_reason ?? why(intent, events)],
            ["Attempts", intent.attempts > 0 && count(intent.attempts)],
            ["Started", order && localTime(order.issued_at)],
        ]),
        order && el("details", { id: "result", open: Boolean(result) && intent.phase === "in_doubt" },
            el("summary", null, "Details of the execution"),
            facts([["Order", el("code", null, order.execution_id)], ["Status", order.status.replace("_", " ")]]),
            result && el("pre", { tabindex: "0" }, JSON.stringify(result, null, 2))),
        me.freezes && el("p", { class: "actions others" }, el("a", {
            href: `#/freezes?${new URLSearchParams({ scope: "resource", match: intent.resource })}`,
        }, "Freeze this resource …")));
}
