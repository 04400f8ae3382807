// The counts and sums of a selection by group, as a table and as a spreadsheet.
//
// Promise: totals that leave out older intents say so, and are never exported.

import { address, agentAddress } from "../address.js";
import { ask } from "../api.js";
import { ZONE } from "../audit/csv.js";
import { button, el, fill, notice, problem, refill, table } from "../dom.js";
import { keep } from "../intent/trail.js";
import { keepFocus } from "../messages.js";
import { capitalized, count, counted, decimal, localTime, mark } from "../words.js";
import { phaseNames } from "./selection.js";
import { addGroups, totalsCsv } from "./sums.js";

/** @import { Totals, TotalsGroup } from "../api-types.js" */
/** @import { Filters, Me } from "../view.js" */

const ROWS_SHOWN = 10;
/** Requests that are made before the person is asked whether to go on. */
const PAGES_AT_FIRST = 2;

/**
 * Leads to the plan of an undo. It is not a link, because making a plan reads the targets.
 *
 * @param {string} title
 * @param {object} selection
 * @param {object} [attributes]
 */
export function undoButton(title, selection, attributes) {
    return button(title, () => { location.hash = address("undo", selection); }, attributes);
}

export class TotalsTable {
    /** @type {Map<string, TotalsGroup>} */
    #groups = new Map();
    /** @type {string | null | undefined} It is undefined before the first page, and null after the last. */
    #next;
    #restricted = 0;
    /** @type {string | undefined} */
    #liveSince;
    #rowsShown = ROWS_SHOWN;
    #counting = Promise.resolve();
    #body = el("div");
    #status = el("div");

    /**
     * @param {{title: string, selection: Filters, groupBy: string, me: Me, signal: AbortSignal,
     *     controls?: unknown}} parts
     */
    constructor(parts) {
        this.parts = parts;
        this.names = parts.groupBy.split(",").filter(Boolean);
        fill(this.#status, el("p", { class: "quiet" }, "Set a filter or a grouping to count intents and sum amounts."));
        this.node = el("section", { class: "groups", "aria-labelledby": "totals" },
            el("div", { class: "head" }, el("h2", { id: "totals" }, parts.title),
                el("div", { class: "choice" }, parts.controls, button("Export CSV", () => this.#export()))),
            this.#status, this.#body);
    }

    /** Counts further, after any count that is under way. */
    count(pages = PAGES_AT_FIRST) {
        this.#counting = this.#counting.then(() => this.#read(pages));
        return this.#counting;
    }

    /** @param {number} pages */
    async #read(pages) {
        const { selection, groupBy, signal } = this.parts;
        const all = button("Count all", () => this.count(Infinity).then(keepFocus));
        let failure;
        fill(this.#status, el("p", { class: "quiet", role: "status" }, "Counting …"));
        try {
            for (let page = 0; page < pages && this.#next !== null; page += 1) {
                const query = { ...selection, group_by: groupBy, tz: ZONE, before: this.#next };
                /** @type {Totals} */
                const found = await ask("GET", ["v1", "totals"], { query, signal });
                addGroups(this.#groups, found.groups);
                this.#restricted += found.restricted;
                this.#next = found.next;
                this.#liveSince = found.live_since;
                this.#draw();
            }
        } catch (error) {
            failure = problem(error);
        }
        fill(this.#status, failure, this.#next !== null && notice("warn", "Older intents are not counted yet. ", all));
    }

    #draw() {
        const groups = Array.from(this.#groups.values());
        // The cause of a spike must come first. Groups that follow each other in time keep their order.
        if (!this.names.some((name) => ["run", "day", "month"].includes(name))) {
            groups.sort((one, other) => other.intents - one.intents);
        }
        const shown = groups.slice(0, this.#rowsShown);
        const columns = this.#columns(groups), { title, selection } = this.parts;
        const rows = shown.map((group) => ({ cells: columns.map(([, cell]) => cell(group)) }));
        const more = () => {
            this.#rowsShown *= 4;
            this.#draw();
            this.#body.querySelector("tbody").rows[shown.length].querySelector("a")?.focus();
        };
        const isMixed = !selection.outcome && !this.names.includes("outcome")
            && groups.some(({ amounts, outcomes, intents }) => amounts.length > 0 && outcomes.succeeded !== intents);
        refill(this.#body,
            groups.length > 0 ? table(title, columns.map(([name]) => name), rows)
                : this.#next === null && el("p", { class: "quiet" }, "There is nothing to count."),
            isMixed && el("p", { class: "fine" }, "The amounts include intents that have not succeeded."),
            this.#restricted > 0 && el("p", { class: "fine" },
                `${counted(this.#restricted, "restricted intent is", "restricted intents are")} not counted.`),
            this.#liveSince && el("p", { class: "fine" },
                `Archived intents, from before ${localTime(this.#liveSince)}, are not counted.`),
            groups.length > shown.length && el("p", { class: "actions" }, button("Show more groups", more),
                el("span", { class: "quiet" }, `${count(shown.length)} of ${count(groups.length)}`)));
    }

    /** @param {TotalsGroup[]} groups */
    #columns(groups) {
        const { me } = this.parts;
        /** @type {[string, (group: TotalsGroup) => unknown][]} */
        const columns = this.names.map((name, at) =>
            [name === "outcome" ? "Status" : capitalized(name.split(":").at(-1)), (group) => this.#key(group, at)]);
        columns.push(["Intents", (group) => this.#intents(group)], ["Records", ({ records }) => count(records)]);
        if (groups.some(({ amounts, unknown_amounts: unknown }) => amounts.length + unknown > 0)) {
            columns.push(["Amount", amountsOf]);
        }
        columns.push(["First", (group) => localTime(group.first_at)], ["Last", (group) => localTime(group.last_at)]);
        if (me.decides && this.names.includes("run")) {
            columns.push(["Action", (group) => {
                const part = this.#narrowed(group);
                return part && undoButton("Undo …", part, { "aria-label": `Undo the run ${part.run}` });
            }]);
        }
        return columns;
    }

    /**
     * @param {TotalsGroup} group
     * @param {number} at
     */
    #key({ keys, agent_name: agent }, at) {
        const key = keys[at], name = this.names[at];
        if (key === null) return el("span", { class: "quiet" }, `No ${name.split(":").at(-1)}`);
        if (name === "outcome") return mark(key);
        const text = el("strong", { "data-sent": true }, name === "agent" ? agent ?? key : key);
        return el("div", { class: "wraps" },
            name === "agent" && this.parts.me.reads ? el("a", { href: agentAddress(key) }, text) : text);
    }

    /** @param {TotalsGroup} group */
    #intents(group) {
        const part = this.names.length > 0 && this.#narrowed(group), text = counted(group.intents, "intent");
        const { undone = 0 } = group, succeeded = (group.outcomes.succeeded ?? 0) - undone;
        const outcomes = Object.entries({ ...group.outcomes, succeeded, undone })
            .filter(([, number]) => number > 0).sort(([, one], [, other]) => other - one)
            .map(([phase, number]) => `${count(number)} ${phaseNames(phase).toLowerCase()}`);
        return el("div", null, part ? el("a", { href: address("intents", part) }, text) : text,
            !this.names.includes("outcome") && el("p", { class: "fine" }, outcomes.join(", ")));
    }

    /**
     * The selection of one group; null if no filter can select it.
     *
     * @param {TotalsGroup} group
     */
    #narrowed({ keys, first_at: first, last_at: last }) {
        const part = { ...this.parts.selection };
        for (const [at, key] of keys.entries()) {
            const [name, subject] = this.names[at].split(":");
            if (key === null || subject && part.subject) return null;
            Object.assign(part, name === "day" || name === "month"
                ? { since: first, until: new Date(Date.parse(last) + 1).toJSON() }
                : { [name]: subject ? `${subject}=${key}` : key });
        }
        return part;
    }

    async #export() {
        await this.count(Infinity);
        if (this.#next === null) keep("totals.csv", totalsCsv(this.names, [...this.#groups.values()]), "text/csv");
    }
}

/** @param {TotalsGroup} group */
function amountsOf({ amounts, unknown_amounts: unknown }) {
    if (amounts.length + unknown === 0) return null;
    return el("div", null, amounts.map(({ sum, currency }) => el("p", null, `${decimal(sum)}\u00a0${currency}`)),
        unknown > 0 && el("p", { class: "fine" }, `Unknown for ${counted(unknown, "intent")}`));
}
