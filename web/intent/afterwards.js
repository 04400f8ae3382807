// What happens to a request once its last approval is in.

import { HELD_BACK, UNDO_RESOURCE, counted, localTime } from "../words.js";

/** @import { Intent, QueueIntent } from "../api-types.js" */

const WHY_IT_WAITS = new Map(Object.entries(HELD_BACK));

/**
 * For one intent, in its state after the approval. A link knows only some of these fields.
 *
 * @param {Pick<Intent, "phase" | "expires_at"> & Partial<Intent>} intent
 */
export function afterApproval({ phase, held_back: back, runs_on_approval: runs, carried_out_by: by, ...intent }) {
    if (phase === "succeeded" || phase === "delivered") return "It has been carried out.";
    if (phase === "claimed") return "It is being carried out.";
    if (phase === "failed" || phase === "in_doubt") return "It was started, but has not succeeded.";
    if (phase !== "allowed") return "It has not been carried out.";
    if (back) return WHY_IT_WAITS.get(back) ?? "It cannot start yet.";
    if (runs || intent.resource === UNDO_RESOURCE) return "The gate carries it out by itself.";
    if (by?.kind === "worker" || intent.undoes && !by) return "A worker now carries it out.";
    if (intent.undoes) return "It runs once its requester or an admin starts it.";
    return "Nothing is written until the agent continues. If its script has stopped, it has to be started again "
        + `before ${localTime(intent.expires_at)}.`;
}

/**
 * For several intents that a decision has allowed.
 *
 * @param {QueueIntent[]} intents
 * @param {boolean} areAll Whether they are all that the decision was about.
 */
export function afterApprovals(intents, areAll) {
    const own = intents.filter((one) => one.runs_on_approval || one.resource === UNDO_RESOURCE).length;
    const others = intents.length - own, them = intents.length === 1 ? "it" : "them";
    const what = others > 0 || !areAll ? `out ${counted(own, "intent")}` : `${them} out`;
    return [
        own > 0 && `The gate carries ${what} by itself.`,
        others > 0 && `${own > 0 ? "The rest is not" : "Nothing is"} written until the agent or a worker continues. `
            + "If the agent’s script has stopped, it has to be started again.",
    ].filter(Boolean).join(" ");
}
