// Approval links: one decision of one person on one intent, carried by a token instead of a key.
//
// Invariant: opening a link decides nothing. Its token is in the fragment and is removed from the
// address once it is read, and it is sent as a key is: no log and no browser history contains it.

import { ask } from "../api.js";
import { el, fill, notice, problem, prose } from "../dom.js";
import { PHASES, counted, mark, when } from "../words.js";
import { approve, mainButtons, reject } from "./decisions.js";
import { atStake, fieldTable, inShort, isStatement, missing, source, tense, tiles } from "./summary.js";

/** The token is stored in this tab once it is read, until the tab is closed. */
const TOKEN = "quorum-gate.link";

/** `#/link/alk_…`: what it decides, and the two answers. */
export async function link({ root, rest: [given], me, signal }) {
    if (given) {
        sessionStorage.setItem(TOKEN, given);
        history.replaceState(null, "", "#/link");
    }
    const by = { path: ["v1", "approval-links", "-"], as: sessionStorage.getItem(TOKEN) ?? "" };
    const trouble = el("div", { id: "notices" });
    const act = async (work, shown) => {
        try {
            const said = await work(shown, by);
            if (said === undefined) return;
            fill(root, el("div", { class: "linked" }, head(shown.intent), notice("good", said)));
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
                ...found, id: found.intentId, resource: found.destination,
                carried_out_by: found.destination_kind && { kind: found.destination_kind },
            },
            diff: { ...found.preview, summary: found.summary },
        };
        fill(root, view(shown, me, trouble, (work) => act(work, shown)));
    };
    await show();
}

function head({ resource, id }, phase) {
    return el("div", { class: "head" }, el("h1", { tabindex: "-1" }, resource), phase, el("code", null, id));
}

function withoutRecords({ intent: { estimated_records: claimed }, diff }) {
    if (isStatement(diff)) {
        return [inShort(diff), ", by a SQL statement that has no rollback. A link does not show the statement. ",
            source(diff)];
    }
    return [claimed > 1 && `The agent reports ${counted(claimed, "record")}. `,
        "The gate finds no list of changes in its payload, and a link does not show the payload."];
}

function view(shown, me, trouble, act) {
    const { intent, diff } = shown, { phase, expiresAt: expires } = intent;
    const words = tense(intent), isHeld = phase === "held";
    const messages = new Set(intent.reasons.map(({ message }) => message));
    return el("div", { class: "linked" },
        head(intent, mark(phase)),
        el("p", { class: "lead" }, el("strong", null, intent.agent_name ?? "An agent"), " asked",
            intent.undoes && " for a rollback", `. It ${PHASES[phase]?.[2] ?? phase}.`,
            isHeld && [" It expires ", when(expires), "."], " ", atStake(shown)),
        trouble, missing(shown)?.node,
        el("section", { "aria-labelledby": "reasons" },
            el("h2", { id: "reasons" }, isHeld ? "Why it is held" : "Policy result"),
            el("ul", { class: "reasons" }, Array.from(messages, (message) => el("li", null, prose(message))))),
        el("section", { "aria-labelledby": "changes" },
            el("h2", { id: "changes" }, words.title),
            diff.summary.records > 0
                ? [el("p", { class: "quiet" }, source(diff)), tiles(diff, words), fieldTable(diff, words)]
                : el("p", null, withoutRecords(shown)),
            el("p", { class: "quiet" }, "To see the values, ",
                el("a", { href: `#/intent/${intent.id}` }, me ? "open the intent" : "sign in"), ".")),
        isHeld ? el("section", { class: "sheet", id: "decision", "aria-label": "Decision" },
            el("p", null, "This link decides once, in the name of ",
                el("strong", null, intent.reviewer_name ?? "its creator"), "."),
            mainButtons(shown, [approve, reject], act))
            : notice("", "There is nothing to decide any more."));
}
