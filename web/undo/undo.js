// The plan of an undo, and its confirmation.
//
// Invariant: looking at a plan changes no data, and a confirmation names the digest of the plan on the screen.

import { address, go, intentAddress, place } from "../address.js";
import { ask, skip } from "../api.js";
import { askPerson } from "../dialog.js";
import { button, el, fill, head, notice, problem } from "../dom.js";
import { selectionOf } from "../find/selection.js";
import { namedApprovers } from "../intent/approvers.js";
import { keepFocus } from "../messages.js";
import { counted, isPast, later } from "../words.js";
import { Exceptions, exceptParameter } from "./exceptions.js";
import { itemList } from "./items.js";
import { ITEMS_MAX, describeSelection, firstChanges, planSummary } from "./plan.js";

/** @import { Undo, UndoException, UndoPlan } from "../api-types.js" */
/** @import { Filters, ViewParts } from "../view.js" */

/**
 * `#/undo?agent=agt_1&run=nightly-7`.
 *
 * @param {ViewParts} parts
 */
export async function undo({ root, query, signal }) {
    const selection = selectionOf(query), described = await describeSelection(selection, signal);
    /** @param {HTMLElement} [warning] */
    const show = async (warning) => {
        if (signal.aborted) return;
        fill(root, el("p", { class: "quiet", role: "status" }, "Comparing the writes with the current values …"));
        try {
            /** @type {UndoException[]} */
            const except = JSON.parse(query.get("except") ?? "[]");
            const body = { selection, except, limit: ITEMS_MAX };
            /** @type {UndoPlan} */
            const plan = await ask("POST", ["v1", "undos", "plan"], { body, signal });
            const start = () => confirm(selection, except, plan).then(
                (id) => id && !signal.aborted && location.replace(intentAddress(id)),
                () => show(planChanged(selection)));
            const aside = el("aside", null, decision(plan, start));
            const exceptions = new Exceptions(plan.items,
                () => fill(aside, exceptions.arePlanned ? decision(plan, start) : replanning(exceptions)));
            fill(root,
                el("div", { class: "head titled" }, el("h1", { tabindex: "-1", "data-sent": true }, plan.title),
                    el("span", { class: "mark" }, "Not started"), described),
                el("div", { id: "notices" }, warning),
                el("div", { class: "columns" },
                    el("div", null, el("section", null, el("h2", null, "What this undo would do"), planSummary(plan),
                        plan.total === 0 && el("p", null, plan.selected === 0 ? "No intent matches the selection."
                            : "The selected intents have left nothing to restore."))),
                    aside,
                    el("div", null, itemList("Net change of each record", plan.items, plan.total, exceptions))));
        } catch (error) {
            if (signal.aborted) return;
            fill(root, head("Undo"), problem(error, button("Try again", () => show(warning)),
                el("a", { href: address("intents", selection) }, "Change the selection")));
        }
        keepFocus();
    };
    await show();
}

/**
 * Even a frozen agent can go on submitting, which would change the plan again and again.
 *
 * @param {Filters} selection
 */
function planChanged(selection) {
    const href = address("undo", { ...Object.fromEntries(place().query), until: later(0) });
    return notice("warn", "Nothing was started, because the selected intents have changed. This is the new plan. ",
        !isPast(selection.until) && el("a", { href }, "Leave out intents that arrive from now on"));
}

/**
 * Stands in for the decision while the chosen records are not those of the plan.
 *
 * @param {Exceptions} exceptions
 */
function replanning({ all }) {
    return el("section", { class: "sheet", id: "decision", "aria-labelledby": "decide" },
        el("h2", { id: "decide" }, "Decision"),
        el("p", { role: "status" }, `You have chosen ${counted(all.length, "record")} to leave out.`),
        el("p", { class: "actions first" },
            button("Update the plan", () => go({ except: exceptParameter(all) }), { class: "act" })));
}

/**
 * @param {UndoPlan} plan
 * @param {() => void} start
 */
function decision(plan, start) {
    // Of a record that somebody has changed, the other fields are still restored. A delete is compared again.
    const hasWork = plan.open > 0 || plan.counts.pending > 0 || plan.items.some(({ state, operation, fields }) =>
        state === "changed"
        && (operation === "delete" || (operation !== "insert" && fields.some(({ changed }) => !changed))));
    return el("section", { class: "sheet", id: "decision", "aria-labelledby": "decide" },
        el("h2", { id: "decide" }, "Decision"),
        !hasWork ? el("p", null, "There is nothing that an undo can restore.") : [terms(plan),
            el("p", { class: "actions first" },
                button("Undo …", start, { class: "act", "data-key": "a", "data-decides": true }))]);
}

/** @param {UndoPlan} plan */
function terms(plan) {
    const { open, approvals_required: needed, starter_may_approve: mayApprove } = plan;
    const from = [
        ...plan.approver_groups.map((group) => el("strong", null, group)),
        ...(plan.named_approvals ?? []).map(namedApprovers),
    ];
    return [
        open > 0 && el("p", null, "Starting it cancels ", el("strong", null, counted(open, "intent")),
            ` that ${open === 1 ? "has" : "have"} not run yet.`),
        el("p", null, `It runs after ${counted(needed, "approval")}`,
            from.map((approvers, at) => [at === 0 ? ", including from " : " and ", approvers]),
            mayApprove ? ". Your confirmation is your approval." : ". The policy does not count your own."),
    ];
}

/**
 * Returns the id of the undo, unless the person goes back. It fails only if the plan has changed.
 *
 * @param {Filters} selection
 * @param {UndoException[]} except
 * @param {UndoPlan} plan
 * @returns {Promise<string | undefined>}
 */
function confirm(selection, except, plan) {
    /** @type {(values: {reason?: string}, once: string) => Promise<string>} */
    const send = async ({ reason }, once) => {
        /** @type {Undo} */
        const { intent_id: id, approval_digest: digest } =
            await ask("POST", ["v1", "undos"], { body: { selection, except, digest: plan.digest, reason }, once });
        if (!plan.starter_may_approve) return id;
        // Without this vote the undo waits in the queue, and its page says who may approve it.
        await ask("POST", ["v1", "intents", id, "approve"], { body: { digest, repeat: true } }).catch(skip);
        return id;
    };
    return askPerson({
        title: `${plan.title}?`, action: plan.starter_may_approve ? "Start and approve" : "Start", send, isWide: true,
        about: el("div", { class: "about", tabindex: "-1", autofocus: true },
            planSummary(plan), firstChanges(plan), terms(plan)),
        reason: "Reason, for approvers and the audit trail (optional)",
        endsWith: (/** @type {{code?: string}} */ { code }) => code === "plan_changed",
    });
}
