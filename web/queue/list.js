// One list of intents in any phase: read page by page, and polled while it is visible.
//
// Invariant: a redrawn list keeps the rows read so far and the keyboard focus, also if a read fails.

import { intentAddress } from "../address.js";
import { ask } from "../api.js";
import { changeLine } from "../changes.js";
import { button, el, fill, problem, prose, refill, table } from "../dom.js";
import { keepFocus } from "../messages.js";
import { UNDO_RESOURCE, capitalized, count, decidedBy, localTime, mark, when } from "../words.js";
import { titleOf } from "./request.js";

const PAGE = 50;
/** The most rows that the API gives at a time. */
const PAGE_MAX = 1_000;
/** The most pages that are searched before the person is asked whether to go on. */
const PAGES_MAX = 10;
/** The newest intents, among which a part is looked for. */
const PART_OF = 100;
const CHANGES_SHOWN = 2;

/** How many rows of a list were shown when it was left. */
const left = new Map();

const clamped = (...children) => el("span", { class: "clamp" }, children);

/** Who decided, or what allowed or blocked it in a person's place. */
function decisionOf({ phase, decided_by: by }) {
    const rule = { policy: "policy", standing_approval: "a standing approval", undo: "an undo" }[by.kind];
    return rule ? `${phase === "blocked" ? "Blocked" : "Allowed"} by ${rule}` : capitalized(decidedBy(by));
}

/** By title: what a cell shows of a row. */
const COLUMNS = {
    // An undo also fails if it has restored all but one record.
    Status: (row) => (row.resource === UNDO_RESOURCE && row.phase === "failed"
        ? el("span", { class: "mark warn" }, "Incomplete") : mark(row.phase)),
    "Why it is held": (row) => clamped(prose(row.reason_sentence)),
    Records: (row) => row.estimated_records === null ? null : count(row.estimated_records),
    "What changes": (row) => row.changes && clamped(changeLine(row.changes, CHANGES_SHOWN)),
    Decision: (row) => row.decided_by && clamped(decisionOf(row)),
    Agent: (row) => clamped(row.agent_name ?? row.sender_agent_id),
    Requested: (row) => when(row.created_at),
    Updated: (row) => when(row.changed_at),
    Since: (row) => when(row.changed_at),
    Expires: (row) => when(row.expires_at),
};

export class List {
    /**
     * `filter` is sent to the API; `resource` and `keeps` filter its answer. `columns` are titles. An
     * empty list is not shown unless `none` explains it. With `isPart` it is a glimpse of the newest.
     */
    constructor({ id, filter = {}, resource = "", keeps = () => true, columns, signal, ...more }) {
        const name = JSON.stringify([id, filter, resource]);
        Object.assign(this, { id, filter, resource, keeps, columns, signal, name }, more);
        this.most = more.most ?? left.get(name) ?? PAGE;
        Object.assign(this, { rows: [], isMore: false, isCut: false, depth: 1, body: el("div"), trouble: el("div") });
        this.node = el("section", null, this.body, this.trouble);
    }

    /** Reads as many rows as are shown, and draws them if something changed. */
    async read() {
        const { most } = this;
        try {
            const found = await this.find(most);
            // More were asked for meanwhile.
            if (most !== this.most) return;
            fill(this.trouble);
            const text = JSON.stringify(found);
            if (text === this.drawn) return;
            Object.assign(this, found, { drawn: text });
            this.draw();
        } catch (error) {
            if (this.signal.aborted) return;
            if (this.drawn === undefined) throw error;
            if (!error.isOffline) fill(this.trouble, problem(error, button("Try again", () => this.read())));
        }
    }

    /** The API reads newest first: the oldest are at the end. */
    async find(most) {
        const { oldest, isPart } = this;
        const isSearch = oldest || this.resource !== "";
        const pagesMax = isPart ? 1 : PAGES_MAX * this.depth + Math.floor(most / PAGE_MAX);
        const fits = (row) => matches(row.resource, this.resource) && this.keeps(row);
        let rows = [], before = null, pages = 0, liveSince;
        do {
            const limit = isPart ? PART_OF : Math.min(PAGE_MAX, isSearch ? PAGE_MAX : most - rows.length);
            const query = { ...this.filter, before, limit };
            const page = await ask("GET", ["v1", "intents"], { query, signal: this.signal });
            rows = rows.concat(page.intents.filter(fits));
            before = page.next;
            liveSince = page.live_since;
            pages += 1;
            // A page may be short under a filter, and still have a next one.
        } while (before !== null && pages < pagesMax && (oldest || rows.length < most));
        if (oldest) rows.reverse();
        const isCut = !isPart && before !== null && (oldest || rows.length < most);
        const isMore = !isPart && (rows.length > most || before !== null && !oldest && !isCut);
        return { rows: rows.slice(0, most), isMore, isCut, liveSince };
    }

    draw() {
        const { id, body, rows, title, about, none, columns, isMore, isPart } = this;
        this.node.hidden = rows.length === 0 && none === undefined;
        if (this.node.hidden) return fill(body);
        const name = (row, at) => el("a", { href: intentAddress(row.id), id: row.id, "data-row": id, "data-at": at },
            el("strong", { class: "clamp" }, titleOf(row)), " ",
            el("span", { class: "clamp fine" }, `${row.resource} · `, el("code", null, row.id)));
        const cells = (row, at) => ({ cells: [name(row, at), ...columns.map((column) => COLUMNS[column](row))] });
        const shown = rows.length > 0 && !isPart
            && el("span", { class: "count" }, `${count(rows.length)}${isMore ? "+" : ""}`);
        refill(body,
            title && el("h2", null, title, " ", shown),
            about && rows.length > 0 && el("p", { class: "quiet" }, about),
            this.isCut && el("p", { class: "notice warn" },
                "Older intents have not been searched yet. ",
                button("Search further", () => this.searchFurther(), { id: `further-${id}` })),
            rows.length === 0 ? el("p", { class: "none" }, none)
                : table(title ?? "Intents", ["Intent", ...columns], rows.map(cells)),
            this.liveSince && !isPart && el("p", { class: "fine" },
                `Archived intents, from before ${localTime(this.liveSince)}, are not listed. The audit log has them.`),
            isMore && el("p", { class: "actions" }, button("Show more", () => this.more(), { id: `more-${id}` })));
    }

    async searchFurther() {
        this.depth *= 2;
        await this.read();
        keepFocus();
    }

    /** Twice as many, up to a page more; the first new row gets the focus. */
    async more() {
        const shown = this.rows.length;
        this.most = shown + Math.min(Math.max(shown, PAGE), PAGE_MAX);
        left.set(this.name, this.most);
        await this.read();
        this.body.querySelector(`[data-at="${shown}"]`)?.focus();
    }
}

/** `crm` and `crm.*con` are both in `crm.contacts`. */
function matches(resource, wanted) {
    let at = 0;
    return wanted.split("*").every((part) => {
        const found = resource.indexOf(part, at);
        at = found + part.length;
        return found >= 0;
    });
}
