// Approval links: one decision of one person on one intent, carried by a token instead of a key.
//
// Invariant: opening a link decides nothing. Its token is in the fragment and is removed from the
// address once it is read, and it is sent as a key is: no log and no browser history contains it.

import { ask } from "../api.js";
import { changeTable } from "../changes.js";
import { el, fill, notice, problem } from "../dom.js";
import { UNDO_RESOURCE } from "../words.js";
import { afterApproval } from "./afterwards.js";
import { concerns } from "./concerns.js";
import { answers, approve, mainButtons } from "./decisions.js";
import { budgetsUsed, context, lookups } from "./grounds.js";
import { asked, askedBelow, heading, reasons } from "./question.js";
import { reversibility } from "./statement.js";
import { fieldTable, inShort, isStatement, missing, source, tense, tiles } from "./summary.js";

/** The token is stored in this tab once it is read, until the tab is closed. */
const TOKEN = "quorum-gate.link";

/** `#/link/alk_…`: what it decides, and the answers. */
export async function link({ root, rest: [given], me, signal }) {
    if (given) {
        sessionStorage.setItem(TOKEN, given);
        history.replaceState(null, "", "#/link");
    }
    const by = { path: ["v1", "approval-links", "-"], as: sessionStorage.getItem(TOKEN) ?? "" };
    const trouble = el("div", { id: "notices" });
    const act = async (work, shown) => {
        try {
            let isAllowed = false;
            const said = await work(shown, { ...by, answered: ({ phase }) => { isAllowed = phase === "allowed"; } });
            if (said === undefined) return;
            const next = work === approve && isAllowed && ` ${afterApproval({ ...shown.intent, phase: "allowed" })}`;
            const title = el("h1", { tabindex: "-1", "data-sent": true }, shown.intent.title);
            fill(root,
                el("div", { class: "linked" }, el("div", { class: "head" }, title), notice("good", said, next)));
            root.querySelector("h1").focus();
        } catch (error) {
            // After a conflict the next decision has to be about the present state.
            if (error.status === 409) await show().catch(() => {});
            fill(trouble, problem(error));
            trouble.scrollIntoView({ block: "center" });
        }
    };
    const show = async () => {
        const found = await ask("GET", by.path, { signal, as: by.as });
        if (signal.aborted) return;
        const shown = {
            intent: {
                ...found, id: found.intentId, resource: found.destination, expires_at: found.expiresAt,
                payload: found.payload ?? null,
                carried_out_by: found.destination_kind && { kind: found.destination_kind },
            },
            diff: { ...found.preview, summary: found.summary, changes: found.changes, rest_unfilled: found.unfilled },
        };
        fill(root, view(shown, me, trouble, (work) => act(work, shown)));
    };
    await show();
}

/** What the gate has read at the target. A link has the first changes, and the counts of all. */
function preview({ intent, diff }, me) {
    if (diff.state === "claimed") return null;
    const words = tense(intent);
    return el("section", { "aria-labelledby": "changes" },
        el("h2", { id: "changes" }, words.title),
        diff.changes && changeTable(diff.changes, words),
        el("p", { class: "quiet source" }, source(diff)),
        isStatement(diff) ? [el("p", null, inShort(diff), "."), reversibility(intent.irreversible_reason)]
            : diff.summary.records > 1 && [tiles(diff, words), fieldTable(diff, words)],
        el("p", { class: "quiet" }, "To see every value in full, ",
            el("a", { href: `#/intent/${intent.id}` }, me ? "open the intent" : "sign in"), "."));
}

function view(shown, me, trouble, act) {
    const { intent, diff } = shown;
    return el("div", { class: diff.changes ? "linked compared" : "linked" },
        heading(shown), trouble, missing(shown)?.node, concerns(shown),
        intent.resource === UNDO_RESOURCE && notice("", "To compare this plan with the current values, ",
            el("a", { href: `#/intent/${intent.id}` }, me ? "open the undo" : "sign in"), "."),
        diff.changes ? [preview(shown, me), askedBelow(shown)] : [asked(shown), preview(shown, me)],
        reasons(shown, me), context(shown),
        budgetsUsed(shown), lookups(shown),
        intent.phase === "held" ? el("section", { class: "sheet", id: "decision", "aria-label": "Decision" },
            el("p", null, "This link decides once, in the name of ",
                el("strong", null, intent.reviewer_name ?? "its creator"), "."),
            mainButtons(shown, answers(shown, intent.you_may_approve !== false), act))
            : notice("", "There is nothing to decide any more."));
}
