// One agent: whether it may write, its runs and its latest intents.

import { address } from "../address.js";
import { ask } from "../api.js";
import { askPerson } from "../dialog.js";
import { button, el, fill, head } from "../dom.js";
import { beginFreeze, endFreeze } from "../freezes.js";
import { live } from "../people/live.js";
import { List } from "../queue/list.js";
import { capitalized, localTime } from "../words.js";
import { TotalsTable } from "./totals.js";

/** @import { Agent, Freeze } from "../api-types.js" */
/** @import { Me, ViewParts } from "../view.js" */
/** @typedef {(work: () => Promise<unknown>) => void} Act */

const RECENT = 8;

/**
 * `#/agent/agt_1`.
 *
 * @param {ViewParts} parts
 */
export async function agent({ root, rest: [given], me, signal }) {
    /** @type {Agent} */
    const { id, name, role, owner, status } = await ask("GET", ["v1", "agents", given || "self"], { signal });
    const selection = { agent: id };
    const recent = new List({
        id: "recent", title: "Latest intents", filter: selection, signal, most: RECENT, isPart: true,
        columns: ["What changes", "Decision", "Status", "Requested"],
    });
    const freeze = button("Freeze …", () => frozen.act(() => beginFreeze({ scope: "agent", match: id, name }, me)),
        { class: "bad", "data-decides": true });
    /** @type {(found: {freezes: Freeze[]}, act: Act) => unknown} */
    const drawFreezes = ({ freezes }, act) => {
        const covering = freezes.filter(({ scope, match }) => match === null || scope === "agent" && match === id);
        freeze.hidden = covering.some(({ scope }) => scope === "agent");
        return covering.map((one) => freezeNotice(one, me, act));
    };
    const [frozen] = await Promise.all([live("freezes", signal, drawFreezes), recent.read()]);
    if (signal.aborted) return;
    const runs = new TotalsTable({ title: "Runs", selection, groupBy: "run", me, signal });
    fill(root,
        head(el("bdi", { "data-sent": true }, name),
            me.decides && button("Undo since …", () => undoSince(id)), me.freezes && freeze),
        el("p", { class: "quiet" },
            status !== "active" && [el("span", { class: "mark warn" }, capitalized(status)), " "],
            capitalized(role), owner && [" owned by ", el("bdi", null, owner)], " · ", el("code", null, id),
            " · ", el("a", { href: address("intents", selection) }, "All its intents"),
            me.reads && [" · ", el("a", { href: address("audit", selection) }, "Audit log")]),
        frozen.node, runs.node, recent.node);
    runs.count();
}

/**
 * Leads to the plan for writes that have no run, or several.
 *
 * @param {string} id
 */
async function undoSince(id) {
    const since = await askPerson({
        title: "Undo this agent’s recent writes", action: "Show the plan",
        fields: [el("label", { for: "since" }, "Since"),
            el("input", { id: "since", name: "time", type: "datetime-local", required: true })],
        send: (/** @type {{time: string}} */ { time }) => new Date(time).toISOString(),
    });
    if (since) location.hash = address("undo", { agent: id, since });
}

/**
 * @param {Freeze} freeze
 * @param {Me} me
 * @param {Act} act
 */
function freezeNotice(freeze, me, act) {
    const { id, scope, reason, since, until } = freeze, isOwn = scope === "agent";
    return el("div", { class: "notice warn frozen" },
        el("p", null, el("strong", null, isOwn ? "This agent is frozen" : "All writes are frozen"),
            ` since ${localTime(since)}`, until && `, until ${localTime(until)}`, ".",
            isOwn && " You can still undo its writes.",
            el("span", { class: "said", "data-sent": true }, `“${reason}”`)),
        isOwn && me.freezes
            && button("End freeze …", () => act(() => endFreeze(freeze)), { id, "data-decides": true }));
}
