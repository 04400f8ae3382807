// The queue: intents in doubt, then held intents by what they wait for, then the latest of the others.

import { address, intentAddress } from "../address.js";
import { every } from "../api.js";
import { el, fill, head, refill } from "../dom.js";
import { arrangedNotices } from "../people/arranged.js";
import { count, counted } from "../words.js";
import { Apart } from "./apart.js";
import { askQueue, filterFields, filtersOf, orderField, resourceField } from "./filters.js";
import { askerOf, expiry, impactOf, votesOfKind, warningsOfKind, why } from "./impact.js";
import { List } from "./list.js";
import { beginRound, kindAddress } from "./next.js";
import { contentOf, operationsOf, titleOf } from "./request.js";
import { totalsInShort } from "./totals.js";

const LOOK_EVERY_MS = 5_000;
/** Kinds of one page. */
const KINDS = 50;
/** Rows of recent intents that no longer wait. */
const RECENT = 8;
/** Changes that a row names. */
const CHANGES_SHOWN = 2;

/** `#/queue?resource=crm&agent=agt_1&rule=require_approval_over&mine=true`. */
export async function queue({ root, query, me, signal }) {
    const resource = query.get("resource") ?? "", filters = filtersOf(query);
    const isOfAgent = (row) => !filters.agent || row.sender_agent_id === filters.agent;
    const lists = [
        new List({
            id: "doubts", filter: { phase: "in_doubt" }, title: "Outcome unknown", signal, resource, keeps: isOfAgent,
            columns: ["Records", "Agent", "Since"],
            about: ["The gate does not know whether these were carried out. ",
                me.decides ? "Check the target, then resolve them." : "A reviewer resolves them."],
        }),
        me.reads ? new Held(filters, query.get("after"), signal) : new List({
            id: "held", filter: { phase: "held" }, title: "Awaiting approval", signal, resource,
            columns: ["What changes", "Why it is held", "Requested", "Expires"],
            oldest: query.get("order") === "oldest",
            none: "None of your intents is awaiting approval.",
        }),
        new List({
            id: "recent", title: "Recent activity", signal, resource, most: RECENT, isPart: true,
            columns: ["Status", "Records", "Agent", "Updated"],
            keeps: (row) => !["held", "in_doubt"].includes(row.phase) && isOfAgent(row),
        }),
    ];
    const read = () => Promise.all(lists.map((list) => list.read()));
    const [fields, arranged] = await Promise.all([
        me.reads ? filterFields(query, me, signal) : [resourceField(query), orderField(query)],
        arrangedNotices(me, signal), read(),
    ]);
    if (signal.aborted) return;
    beginRound(filters);
    fill(root, head("Queue", fields), arranged, lists.map((list) => list.node));
    every(LOOK_EVERY_MS, signal, read);
}

/** The two ways to look at held intents. */
export function ways(filters, current) {
    const way = (view, title) => el("a", {
        href: address(view, filters), id: `way-${view}`, "aria-current": view === current && "true",
    }, title);
    return el("nav", { class: "ways", "aria-label": "Held intents" },
        way("queue", "Similar requests"), way("held", "One by one"));
}

/** Held intents that the node has not grouped yet. */
export function unsortedNote(unsorted) {
    return unsorted > 0 && el("p", { class: "notice" },
        `${counted(unsorted, "more intent")} ${unsorted === 1 ? "is" : "are"} still being grouped.`);
}

/** One page of the kinds that wait for people, the soonest to expire first, and the other held intents. */
class Held {
    constructor(filters, after, signal) {
        const [kinds, apart] = [el("section"), ["nobody", "read"].map((kind) => new Apart(kind, filters, signal))];
        Object.assign(this, { filters, after, signal, kinds, apart, node: [kinds, apart.map(({ node }) => node)] });
    }

    async read() {
        const { filters, after, signal, apart } = this;
        const [found] = await Promise.all([
            askQueue(["queue"], { ...filters, after, limit: KINDS }, signal), ...apart.map((list) => list.read()),
        ]);
        found.held = apart.reduce((held, { total }) => Math.max(0, held - total), found.held);
        const text = JSON.stringify(found);
        if (text !== this.drawn) this.draw(found);
        this.drawn = text;
    }

    draw({ held: all, restricted = 0, matching, unsorted, total, next, groups }) {
        const { filters, after } = this, held = all - restricted;
        const part = matching + unsorted < held ? `${count(matching)} of ${counted(held, "intent")}`
            : counted(matching, "intent");
        const none = held === 0 ? `Nothing is awaiting ${restricted > 0 ? "your " : ""}approval.`
            : [after ? "There are no more groups. " : "No held intent matches. ",
                el("a", { href: "#/queue" }, "Show all")];
        const turn = (id, title, to) => el("a", { id, href: address("queue", { ...filters, after: to }) }, title);
        refill(this.kinds,
            el("div", { class: "head" },
                el("h2", null, "Awaiting approval ",
                    matching > 0 && el("span", { class: "count" }, `${part} in ${counted(total, "group")}`)),
                held > 0 && ways(filters, "queue")),
            unsortedNote(unsorted),
            groups.length > 0 ? el("ul", { class: "kinds" }, groups.map((group, at) => kindRow(group, at, filters)))
                : unsorted === 0 && el("p", { class: "none" }, none),
            restricted > 0 && el("p", { class: "quiet" },
                `${counted(restricted, "held intent")} ${restricted === 1 ? "is" : "are"} restricted ` +
                "to other reviewers."),
            (after || next !== null) && el("p", { class: "actions turns" },
                after && turn("first-kinds", "First page", null),
                next !== null && turn("next-kinds", "Next page", next)));
    }
}

function kindRow(group, at, filters) {
    const { kind, count: all, resource, amounts, changes, sample: [first] } = group;
    const isOne = all === 1;
    const href = isOne ? intentAddress(first.id) : kindAddress(group, filters);
    return el("li", null,
        el("p", { class: "many" }, el("strong", null, count(all)), isOne ? " intent" : " intents"),
        el("div", { class: "what" },
            el("a", { href, id: `kind-${kind}`, "data-row": "kinds", "data-at": at },
                el("span", { class: "clamp" }, titleOf(first),
                    !isOne && el("span", { class: "quiet" }, ` and ${counted(all - 1, "similar request")}`)),
                el("span", { class: "one-line fine" },
                    el("span", { class: "resource" }, resource), ` · ${askerOf(group)}`)),
            el("p", { class: "clamp quiet" }, !isOne && operationsOf(group),
                !isOne && (amounts.length > 0 || changes?.totals.length > 0) ? totalsInShort(amounts, changes)
                    : [!isOne && "For example: ", contentOf(first, { changesMax: CHANGES_SHOWN })]),
            el("p", { class: "clamp fine" }, why(group))),
        el("div", { class: "stake" },
            el("p", null, warningsOfKind(group), impactOf(group.impact)),
            el("p", null, votesOfKind(group), expiry(group.expires_at, isOne ? "expires " : "first expires "))));
}
