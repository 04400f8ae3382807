// Held intents one by one, all or those of one kind: what they share, what differs, and the buttons
// that decide several at once.
//
// Invariant: a selected intent is kept as it was when it was selected, digest included, wherever
// polls move its row.

import { address, intentAddress } from "../address.js";
import { every, skip } from "../api.js";
import { changeLine } from "../changes.js";
import { isAsking } from "../dialog.js";
import { button, el, facts, fill, head, refill, table } from "../dom.js";
import { keepFocus, say, tellProblem } from "../messages.js";
import { askStanding } from "../people/standing.js";
import { count, counted } from "../words.js";
import { OUTLIER_RULE, orders } from "./amounts.js";
import { AT_ONCE_MAX, approvalVerb, decideMany } from "./decide.js";
import { askQueue, filterFields, filtersOf, selectField, textField } from "./filters.js";
import {
    askerOf, expiry, impactOf, isHarmful, votesOf, votesOfKind, warningsOf, warningsOfKind, why,
} from "./impact.js";
import { continueOneByOne } from "./next.js";
import { unsortedNote, ways } from "./queue.js";
import { contentOf, isUnread, operationsOf, shortName, titleOf } from "./request.js";
import { UNUSUAL_RULE, totalTables } from "./totals.js";
import { Windowed } from "./windowed.js";

const LOOK_EVERY_MS = 5_000;
const FIRST_CHANGES = 2;

/** `#/held?kind=…&search=ann&sort=largest:amount`, with the filters of the queue. */
export async function held(view) {
    const { root, query, me, signal, back } = view;
    const page = new Held(view);
    const [fields] = await Promise.all([!page.kind && filterFields(query, me, signal), page.read(back?.at)]);
    if (signal.aborted) return;
    const { kind, group, filters } = page;
    continueOneByOne(page.query);
    const search = textField(query, "search", "Search", "Value or id", "/");
    const chosen = new URLSearchParams({ sort: page.query.sort });
    const sort = selectField(chosen, "sort", "Sort", orders(group?.amounts ?? []));
    fill(root,
        kind && el("p", { class: "up" }, el("a", { href: address("queue", filters) }, "Queue"), " / Similar requests"),
        kind ? head(group?.resource ?? "Similar requests", search, sort) : head("Queue", search, sort, fields),
        page.about, el("section", null, page.title, page.list.node), page.below, me.decides && page.bar);
    requestAnimationFrame(() => page.list.follow());
    every(LOOK_EVERY_MS, signal, () => isAsking() || page.read());
}

class Held {
    constructor({ query, me, signal, decided }) {
        const filters = filtersOf(query), kind = query.get("kind") || undefined;
        Object.assign(this, { filters, kind, me, signal, decided, selected: new Map(), drawn: {} });
        const sort = query.get("sort") || (kind ? "outliers" : "expires");
        this.query = { ...filters, kind, sort, search: query.get("search") || undefined };
        Object.assign(this, { about: el("div"), title: el("div"), below: el("div") });
        this.bar = el("div", { class: "deciding" });
        this.list = new Windowed({
            label: "Held intents", signal, drawRow: (member, at) => this.row(member, at),
            readPage: async (after, limit) => {
                const { total, intents, differs, same, more_amounts: hasMoreAmounts } =
                    await this.members({ after: after || null, limit });
                Object.assign(this, { differs, same, hasMoreAmounts });
                return { total, rows: intents };
            },
        });
    }

    members(more) {
        return askQueue(["queue", "intents"], { ...this.query, ...more }, this.signal);
    }

    async read(near) {
        const { query, kind, signal } = this;
        const [{ groups, unsorted }] = await Promise.all([
            askQueue(["queue"], { ...query, sort: null, limit: 1 }, signal), this.list.read(near),
        ]);
        Object.assign(this, { group: kind && groups[0], unsorted });
        this.draw();
    }

    /** Each part only if it has changed, so that polls disturb no click and no marked text. */
    draw() {
        const { group, differs, same, unsorted, selected, list: { total } } = this;
        const part = (name, state, children) => {
            const text = JSON.stringify(state);
            if (text !== this.drawn[name]) refill(this[name], children());
            this.drawn[name] = text;
        };
        // Old and new values say more than the payloads do.
        const isRead = group?.impact?.preview === "observed";
        const first = this.list.row(0)?.changes;
        part("about", [group, differs, same, total, first],
            () => group && [aboutKind(group, first), totals(this), !isRead && comparison(this)]);
        part("below", [isRead, differs, same, total], () => isRead && total > 1
            && el("details", { id: "as-sent", class: "as-sent" }, el("summary", null, "What the agent sent"),
                comparison(this)));
        part("title", [total, unsorted], () => [
            el("div", { class: "head" },
                el("h2", null, "Awaiting approval ", el("span", { class: "count" }, counted(total, "intent"))),
                !this.kind && ways(this.filters, "held")),
            unsortedNote(unsorted),
            total === 0 && el("p", { class: "none" }, this.query.search ? "No held intent matches."
                : `Nothing ${this.kind ? "in this group " : ""}is awaiting approval.`),
        ]);
        const offered = group && [isOthers(group), isHarmful(group), offersStanding(group)];
        part("bar", [total, Array.from(selected.keys()), offered], () => this.buttons());
        this.bar.hidden = total === 0 && selected.size === 0;
    }

    row(member, at) {
        const { id, resource, agent_name: agent } = member;
        const box = this.me.decides && el("input", {
            type: "checkbox", id: `select-${id}`, "aria-label": `Select ${id}`, checked: this.selected.has(id),
            onclick: (event) => this.select(member, at, event),
        });
        const link = el("a", { href: intentAddress(id), id, "data-row": "held", "data-at": at }, titleOf(member), " ",
            el("span", { class: "fine" }, this.kind ? el("code", null, id) : `${resource} · ${agent}`));
        return [
            box && el("label", { class: "pick" }, box),
            el("div", { class: "what" },
                el("p", { class: "one-line" }, link),
                el("p", { class: "one-line quiet content" },
                    contentOf(member, { differing: this.differs.map(({ field }) => field), isDifferingFirst: true }))),
            el("div", { class: "stake" },
                el("p", null, warningsOf(member), impactOf(member.impact)),
                el("p", null, votesOf(member), expiry(member.expires_at))),
        ];
    }

    /** With Shift, also the rows since the last one that was clicked. */
    select(member, at, { target: { checked }, shiftKey }) {
        const from = shiftKey ? this.anchor ?? at : at;
        const range = Array.from({ length: Math.abs(at - from) }, (_, step) => from + step * Math.sign(at - from));
        for (const one of [member, ...range.flatMap((place) => this.list.row(place) ?? [])]) {
            if (!checked) this.selected.delete(one.id);
            else if (this.selected.size < AT_ONCE_MAX) this.selected.set(one.id, one);
        }
        this.anchor = at;
        this.showSelection();
        say(`${count(this.selected.size)} selected`);
    }

    showSelection() {
        for (const box of this.list.node.querySelectorAll("input")) {
            box.checked = this.selected.has(box.id.slice("select-".length));
        }
        this.draw();
    }

    unselect() {
        this.selected.clear();
        this.showSelection();
        keepFocus();
    }

    /** They act on the selection; without one, on the whole kind. */
    buttons() {
        const { selected: { size }, group, list: { total } } = this;
        const many = size || (group ? Math.min(total, AT_ONCE_MAX) : 0);
        if (many === 0) return el("p", { class: "quiet" }, "Select intents to decide several at once.");
        const decide = (decision, title, tone) => button(`${title} ${count(many)} …`, () => this.decide(decision),
            { id: `do-${decision}`, class: tone, "data-key": decision[0], "data-decides": true });
        const chosen = Array.from(this.selected.values());
        const mayApprove = size > 0 ? chosen.some(isApprovable) : !isOthers(group);
        const isRisky = (size > 0 ? chosen : [group]).some(isHarmful);
        const verb = approvalVerb(size > 0 ? chosen : group.sample);
        const whole = !mayApprove ? "You cannot approve these now."
            : total > many ? `Applies to the first ${count(many)}, unless you select some`
            : "Applies to all, unless you select some";
        return [
            mayApprove && decide("approve", verb, !isRisky && "act"), decide("reject", "Reject", "bad"),
            el("p", { class: "quiet" }, size > 0 ? `${count(size)} selected${mayApprove ? "" : `. ${whole}`}` : whole),
            size > 0 && button("Clear selection", () => this.unselect(), { id: "unselect", class: "link" }),
            size === 0 && offersStanding(group) && button("Standing approval …",
                () => askStanding(standingFor(this.group)), { id: "do-standing", class: "link", "data-decides": true }),
        ];
    }

    async decide(decision) {
        if (this.isDeciding) return;
        this.isDeciding = true;
        const { selected, signal } = this;
        try {
            const { sentence, ids } = await decideMany({ decision, ...await this.candidates(decision), signal });
            if (sentence !== undefined) selected.clear();
            for (const id of ids) selected.delete(id);
            await this.read().catch(skip);
            this.showSelection();
            if (sentence !== undefined) this.decided(sentence);
            keepFocus();
        } catch (error) {
            skip(error);
            if (!signal.aborted && !error.isOffline) tellProblem(error);
        } finally {
            this.isDeciding = false;
        }
    }

    /** The selection, or else as many of the list as one request takes. */
    async candidates(decision) {
        const { selected, list: { total } } = this, limit = AT_ONCE_MAX;
        if (selected.size > 0) return { intents: Array.from(selected.values()) };
        if (total <= limit) return { ...await this.members({ limit }), shown: total };
        // What the person has approved already must not fill every request.
        const mine = decision === "approve" && await this.members({ limit, mine: true });
        return mine.total > 0 ? mine : this.members({ limit });
    }
}

/** Whether the person can approve none of a kind, in their own name or another's. */
function isOthers({ may_approve: own, may_approve_on_behalf: delegated, sample: [first] }) {
    return own + delegated === 0 || isUnread(first);
}

function isApprovable(member) {
    return (member.may_approve || member.on_behalf_of.length > 0) && !isUnread(member);
}

/** A standing approval is given in one's own name, so the person's own approval of its sample must count. */
const isSample = (member) =>
    (member.may_approve || member.you_approved) && !member.may_confirm && !member.rejected_before;

const offersStanding = ({ is_coverable: isCoverable, sample }) => isCoverable && sample.some(isSample);

function standingFor({ resource, agent_name: agent, sample }) {
    const { id: like, approval_digest: digest } = sample.find(isSample);
    return { like, digest, resource, agent };
}

/** `first` has the changes of the first row of the list, which a small screen does not reach. */
function aboutKind(group, first) {
    const { fields, fields_total: total } = group;
    const names = (list) => list.map((name, at) => [at > 0 && ", ", el("code", null, name)]);
    return el("section", { class: "sheet" }, facts([
        ["First intent", first && changeLine(first, FIRST_CHANGES)],
        ["Action", group.operations?.length > 0 && operationsOf(group)],
        ["Requested by", askerOf(group)],
        ["Why it is held", why(group)],
        ["Fields", fields.length > 0 && [names(fields.map((field) => shortName(field, fields))),
            total > fields.length && ` and ${total - fields.length} more`]],
        ["In total", el("span", { class: "stakes" }, warningsOfKind(group), impactOf(group.impact),
            votesOfKind(group), expiry(group.expires_at, group.count > 1 ? "first expires " : "expires "))],
    ]));
}

function totals({ group: { amounts, outliers, changes }, hasMoreAmounts }) {
    return (amounts.length > 0 || changes?.totals.length > 0) && el("section", null, el("h2", null, "Amounts"),
        totalTables(amounts, changes), changes?.unusual > 0 && el("p", { class: "fine" }, UNUSUAL_RULE),
        outliers > 0 && el("p", { class: "fine" }, OUTLIER_RULE),
        hasMoreAmounts && el("p", { class: "fine" }, "These intents have more amounts than are summed here."));
}

/** Field by field: the values that differ between the intents, then those that all have. */
function comparison({ differs, same, list: { total } }) {
    const value = (text) => [el("code", { class: "sample", "data-sent": true }, text), " "];
    const all = [...differs.map(({ field }) => field), ...Object.keys(same)];
    const row = (field, ...cells) =>
        ({ cells: [el("code", { "data-sent": true, title: field }, shortName(field, all)), ...cells] });
    const rows = [
        ...differs.map(({ field, distinct, may_have_more: more, examples, smallest, largest }) => row(field,
            el("strong", null, `${more ? "At least " : ""}${count(distinct)} different`),
            [examples.map(value), (more || distinct > examples.length) && "… ",
                smallest && !examples.includes(smallest) && ["smallest ", value(smallest)],
                largest && !examples.includes(largest) && ["largest ", value(largest)]])),
        ...Object.entries(same).map(([field, text]) => row(field, "Same in all", value(text))),
    ];
    return total > 1 && rows.length > 0 && el("section", { class: "comparison" },
        el("h2", null, "What differs"),
        table("What differs", ["Field", "Values", "Examples"], rows));
}
