// The other requests of an intent's run that already wait. An approval of the rest of a run does not cover them.

import { el } from "../dom.js";
import { AT_ONCE_MAX, decideMany } from "../queue/decide.js";
import { askQueue } from "../queue/filters.js";
import { counted } from "../words.js";

/** @import { Intent, QueueIntents } from "../api-types.js" */

/**
 * Those that the person may approve.
 *
 * @param {Intent} intent
 */
export async function waitingInRun({ id, sender_agent_id: agent, run }) {
    const query = { resource: "", agent, run, mine: true, sort: "oldest", limit: AT_ONCE_MAX };
    /** @type {QueueIntents} */
    const found = await askQueue(["queue", "intents"], query);
    const intents = found.intents.filter((one) => one.id !== id);
    return { intents, total: found.total - (found.intents.length - intents.length) };
}

/** @param {number} many */
export function runChoice(many) {
    const others = counted(many, "other request of this run that is", "other requests of this run that are");
    return el("label", { class: "choose" }, el("input", { type: "checkbox", name: "waiting" }),
        el("span", null, `Include the ${others} already waiting`,
            el("span", { class: "quiet" }, "You see what they change before you approve them.")));
}

/**
 * Lists them for a decision, and says what was decided.
 *
 * @param {Intent} intent
 */
export async function approveWaiting(intent) {
    const { intents, total } = await waitingInRun(intent), { signal } = new AbortController();
    if (total === 0) return null;
    const { sentence } = await decideMany({ decision: "approve", intents, total, shown: undefined, signal });
    return `Of the other waiting requests: ${sentence ?? "None was decided."}`;
}
