// The audit log: a search, its entries in sentences, their verification and their export.
//
// Promise: the list says that nothing more matches only after the gate has searched the whole log.

import { intentAddress } from "../address.js";
import { ask } from "../api.js";
import { inform } from "../dialog.js";
import { button, el, facts, fill, head, long, problem, table } from "../dom.js";
import { inWords, keep, more } from "../intent/trail.js";
import { counted, exact } from "../words.js";
import { ZONE, csv, wallClock } from "./csv.js";
import { filterForm, filtersOf } from "./filters.js";
import { sentence } from "./sentences.js";
import { STATES, Verifier } from "./verifier.js";

const PAGE_ROWS = 50;
/** Short or empty pages that one step follows before it waits for the person. */
const REQUESTS_MAX = 20;
const ROWS_MAX = 5_000;
const REASON_CHARS = 200;
const COLUMNS = ["Time", "Event", "Check", "Entry"];
const FIELD_NAMES = { sequence: "number", created_at: "time", event_type: "kind" };

/** `#/audit?agent=billing-bot&kind=frozen,unfrozen&min_records=500&since=2026-11-20T08:00:00Z`. */
export async function audit({ root, query, signal, say }) {
    const filters = filtersOf(query), isFiltered = Object.keys(filters).length > 0;
    const list = new EntryList(filters, signal, say);
    // A filter that the gate refuses leaves the form in place, so that it can be corrected.
    const refusal = await list.read().catch((error) => {
        if (![400, 409].includes(error.status)) throw error;
        return problem(error);
    });
    if (signal.aborted) return;
    const save = () => keep("audit.csv", csv(list.entries, list.verifier.marks()), "text/csv");
    fill(root,
        head("Audit", isFiltered && el("a", { href: "#/audit" }, "Clear filters"),
            !refusal && button("Export CSV", save)),
        el("p", { class: "quiet" }, `Newest entries first. Times are in ${ZONE}.`),
        filterForm(filters), refusal ?? list.node);
}

class EntryList {
    entries = [];
    /** Undefined before the first page, and null after the last one. */
    #cursor;
    #isReading = false;
    #table = table("Audit log", COLUMNS, []);
    #extent = el("span", { class: "quiet", tabindex: "-1" });
    #more = button("Load more", () => this.#loadMore());
    #trouble = el("div");

    constructor(filters, signal, say) {
        Object.assign(this, { filters, signal, say, verifier: new Verifier(signal) });
        this.node = el("div", { class: "audit" }, this.verifier.node, this.#table, this.#trouble,
            el("p", { class: "actions" }, this.#more, this.#extent));
    }

    /** Adds about a page of older entries. What was found before a failure is kept. */
    async read() {
        const found = [], { filters, signal } = this;
        try {
            for (let requests = 0; requests < REQUESTS_MAX; requests += 1) {
                const limit = PAGE_ROWS - found.length;
                const query = { ...filters, order: "newest", titles: true, limit, cursor: this.#cursor };
                const page = await ask("GET", ["v1", "audit", "entries"], { query, signal });
                found.push(...page.entries);
                this.#cursor = page.cursor;
                if (this.#cursor === null || found.length >= PAGE_ROWS) break;
            }
        } finally {
            if (!signal.aborted) this.#append(found);
        }
    }

    #append(found) {
        const first = this.entries.length;
        const rows = this.verifier.add(found).map((check, at) => row(check, first + at));
        this.#table.tBodies[0].append(...table("", COLUMNS, rows).tBodies[0].rows);
        this.entries.push(...found);
        const { length } = this.entries, isComplete = this.#cursor === null;
        const shown = `${counted(length, "entry", "entries")} in view.`;
        this.#table.hidden = length === 0;
        this.#more.hidden = isComplete || length >= ROWS_MAX;
        const end = length > 0 ? `${shown} There are no older ones.` : "No entry matches.";
        fill(this.#extent, isComplete ? end
            : length >= ROWS_MAX ? `${shown} Narrow the filters to see older ones.`
                : `${length > 0 ? shown : "No match so far."} Older entries may match too.`);
    }

    async #loadMore() {
        if (this.#isReading) return;
        this.#isReading = true;
        this.#more.setAttribute("aria-disabled", "true");
        fill(this.#trouble);
        const { length } = this.entries;
        try {
            await this.read();
            this.say(this.#extent.textContent);
            const next = this.#table.tBodies[0].rows[length]?.querySelector(".link");
            (next ?? (this.#more.hidden ? this.#extent : this.#more)).focus();
        } catch (error) {
            if (!this.signal.aborted) fill(this.#trouble, problem(error));
        }
        this.#more.removeAttribute("aria-disabled");
        this.#isReading = false;
    }
}

function row(check, at) {
    const { entry, mark } = check, { sequence, created_at: time, reason } = entry;
    const open = button(exact(sequence), () => showDetails(check),
        { class: "link", "aria-label": `Details of entry ${exact(sequence)}` });
    return {
        id: `entry-${exact(sequence)}`,
        cells: [
            el("time", { datetime: time, title: time, class: "fixed" }, wallClock(time)),
            el("div", null, el("p", null, sentence(entry)),
                reason && el("p", { class: "said", "data-sent": true },
                    "“", long(reason, REASON_CHARS), "”"),
                entry.intent_id && aboutIntent(entry, at)),
            mark, open,
        ],
    };
}

function aboutIntent({ sequence, intent_id: id, title, agent, agent_id, record_count, redacted }, at) {
    const link = el("a", {
        href: intentAddress(id), id: `intent-of-${exact(sequence)}`, "data-row": "audit",
        "data-at": at, title: id,
    }, el("bdi", { "data-sent": true }, title ?? id));
    const parts = [
        agent_id && ["from ", el("bdi", null, agent ?? agent_id)],
        typeof record_count === "number" && counted(record_count, "record").replace(" ", "\u00a0"),
        redacted && "texts erased",
    ];
    return el("p", { class: "fine" }, link, parts.filter(Boolean).map((part) => [" · ", part]));
}

/** Shows which values of an entry were compared with its signed bytes, and which were not. */
function showDetails({ entry, fields, state }) {
    const [, tone, meaning] = STATES[state], compared = fields ?? [];
    const text = (value) => (typeof value === "string" ? value : exact(value));
    const pair = ({ name, signed, isSame }) => (signed !== null || !isSame) && [
        FIELD_NAMES[name] ?? inWords(name),
        [el("code", null, long(text(signed), REASON_CHARS)),
            !isSame && [" ", el("span", { class: "mark bad" }, "The entry differs")]],
    ];
    const { actor, reason, title, resource, agent, record_count: records, previous, metadata } = entry;
    const rest = Object.entries(metadata ?? {})
        .filter(([name]) => !compared.some((field) => field.name === name));
    const added = Object.entries({ actor, reason, title, resource, agent, records })
        .filter(([, value]) => value !== undefined);
    return inform(`Entry ${exact(entry.sequence)}`,
        el("div", { class: `notice ${tone}` }, meaning),
        el("h3", null, state === "verified" ? "Proven" : "Read from its bytes, but not proven"),
        facts(compared.map(pair).filter(Boolean)),
        el("h3", null, "Not checked"),
        facts([
            ["details", more(Object.fromEntries(rest))], ["before", previous && more(previous)],
            ["added by gate", more(Object.fromEntries(added))],
        ]));
}
