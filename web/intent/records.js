// The records of an intent: their summary, filters, and the list itself. The gate selects among all
// of them; the page holds a few thousand at most.
//
// Invariant: all records that are shown belong to one digest.

import { ask } from "../api.js";
import { changeTable } from "../changes.js";
import { el, fill, problem } from "../dom.js";
import { count, counted } from "../words.js";
import { letterOf, nounOf } from "./mails.js";
import { outcomes } from "./outcomes.js";
import { isTelling } from "./payload.js";
import { rows, titles } from "./rows.js";
import { capital, fieldTable, isRead, source, tense, tiles } from "./summary.js";
import { BLOCK, Windowed } from "./windowed.js";

/** Records of a request, each of which costs the gate a pass over the payload. */
const PAGE = 1_000;
const PAGES_KEPT = 4;
/** Pause in typing after which the search begins. */
const PAUSE_MS = 250;
const SEARCH_CHARS_MAX = 200;
/** The most records and changed fields of a list that is short enough to need no summary. */
const SHORT_RECORDS_MAX = 5, SHORT_FIELDS_MAX = 12;

/** The first records with the summary of all; of mails the broken ones come first. */
export async function readDiff(id, signal) {
    const diff = await readPage(id, { summary: true }, signal);
    const noun = nounOf(diff.records);
    if (noun === null || diff.summary.unfilled_records === 0) return { ...diff, noun };
    const order = "unfilled_first";
    return { ...await readPage(id, { summary: true, order }, signal), noun, order };
}

async function readPage(id, query, signal) {
    const page = await ask("GET", ["v1", "intents", id, "diff"], { query: { limit: PAGE, ...query }, signal });
    page.records.forEach((record, at) => { record.place = page.places[at]; });
    return page;
}

/**
 * The summary, the filters and the list. `view` has the filters and the first visible record, and is kept up to date;
 * `changed` is called once the gate has other records than those shown.
 */
export function recordList(shown, parts) {
    return new Records(shown, parts).node;
}

/**
 * For a target that was read: what stands `first` on the page, and the `rest` that follows the decision. A short list
 * comes first as a whole, and a long one only with the changes that deserve a look.
 */
export function readRecords(shown, parts) {
    const { intent, diff } = shown, words = tense(intent);
    const isShort = diff.total <= SHORT_RECORDS_MAX && diff.summary.changed_fields <= SHORT_FIELDS_MAX;
    const list = new Records(shown, parts, isShort).node;
    return {
        first: el("section", { "aria-labelledby": "changes" }, el("h2", { id: "changes" }, words.title),
            isShort ? list : changeTable(diff.changes, words), el("p", { class: "quiet source" }, source(diff))),
        rest: !isShort && el("section", { "aria-labelledby": "all-records" },
            el("h2", { id: "all-records" }, "All records"), list),
    };
}

/** The records that the gate derives from the payload. They are folded unless they tell more than the payload does. */
export function records(shown, parts) {
    const { intent, diff } = shown, words = tense(intent);
    if (diff.total === 0) return null;
    if (diff.matching === 0) return el("p", { class: "quiet" }, "Only reviewers, auditors and admins see the values.");
    if (!isTelling(intent, diff)) {
        return el("details", { id: "derived" },
            el("summary", null, `How policy counts it: ${counted(diff.total, "record")}`),
            el("p", { class: "quiet" }, "The gate derives this list only for counting. It is not what is executed."),
            recordList(shown, parts));
    }
    return el("section", { "aria-labelledby": "changes" },
        el("h2", { id: "changes" }, diff.noun ? words.sent : words.title),
        el("p", { class: "quiet" }, diff.noun ? "The gate found these in the payload." : source(diff)),
        recordList(shown, parts));
}

class Records {
    constructor(shown, { view, signal, changed }, isShort = false) {
        const { intent, diff } = shown, words = tense(intent), { noun, total } = diff;
        const look = { words, isRead: isRead(diff), outcome: outcomes(shown), from: intent.carried_out_by?.from };
        Object.assign(this, { diff, view, signal, changed, look, noun: noun ?? "Records", toggles: [] });
        [this.list, this.trouble, this.range] = [el("div"), el("div"), el("span", { id: "range" })];
        this.found = el("p", { role: "status", class: "found" });
        this.jump = this.jumpForm();
        const named = (name) => this.toggle("field", name, el("code", null, name.slice(0, 80)));
        this.node = el("div", { class: "records" },
            !isShort && !diff.select && tiles(diff, words, noun),
            !isShort && total > 1 && [!noun && fieldTable(diff, words, named), this.filters()],
            this.found, this.trouble, this.list,
            !isShort && el("div", { class: "pages" }, this.range, this.jump));
        this.select();
    }

    filters() {
        const { summary } = this.diff, { words, isRead: isKnown } = this.look;
        const only = [
            ["changed", "Only changed", isKnown ? summary.changed_records : 0],
            ["cleared", isKnown ? "Only cleared" : capital(words.empty), summary.cleared_records],
            ["missing", "Not found", summary.missing_records],
            ["unfilled", "Only broken", summary.unfilled_records],
        ].filter(([, , number]) => number > 0);
        const search = el("input", {
            id: "search-records", type: "search", "aria-label": `Search the ${this.noun.toLowerCase()}`,
            placeholder: "Search", value: this.view.search, maxlength: SEARCH_CHARS_MAX, spellcheck: "false",
            autocapitalize: "none", "data-key": "/",
            oninput: () => {
                clearTimeout(this.timer);
                this.timer = setTimeout(() => this.choose({ search: search.value.trim() }), PAUSE_MS);
            },
        });
        this.search = search;
        return el("div", { class: "sieve", role: "search" },
            only.map(([value, name, number]) =>
                this.toggle("only", value, [name, " ", el("span", { class: "number" }, count(number))])),
            search);
    }

    /** A button that sets a filter, and takes it back. */
    toggle(name, value, content) {
        const onclick = () => this.choose({ [name]: this.view[name] === value ? "" : value });
        const button = el("button", { type: "button", id: `filter-${this.toggles.length}`, onclick }, content);
        this.toggles.push(() => button.setAttribute("aria-pressed", String(this.view[name] === value)));
        return button;
    }

    jumpForm() {
        const number = el("input", {
            id: "go-to", type: "number", min: 1, inputmode: "numeric", "aria-label": "Go to number",
            placeholder: "Number", required: true,
        });
        const onsubmit = (event) => {
            event.preventDefault();
            this.windowed.goTo(number.valueAsNumber - 1);
        };
        return el("form", { onsubmit, hidden: true }, number, el("button", { type: "submit" }, "Go"));
    }

    choose(filters) {
        Object.assign(this.view, filters, { from: 0 });
        this.jump.reset();
        this.select();
    }

    /** Shows the records that the filters select. */
    async select() {
        const { only, field, search } = this.view, isAll = !only && !field && !search;
        const selection = { query: { only, field, search, order: this.diff.order }, pages: new Map() };
        this.selection = selection;
        this.toggles.forEach((update) => update());
        const first = isAll ? this.diff : await this.read(selection, 0, () => this.select());
        if (first === null) return;
        selection.pages.set(0, first);
        const { matching } = first, { noun, look } = this;
        const everything = () => {
            this.search.value = "";
            this.search.focus();
            this.choose({ only: "", field: "", search: "" });
        };
        fill(this.trouble);
        fill(this.found, !isAll && [`${count(matching)} of ${count(this.diff.total)} match. `,
            el("button", { type: "button", class: "more", onclick: everything }, "Show all")]);
        fill(this.range);
        this.jump.hidden = matching <= BLOCK;
        if (matching === 0) return fill(this.list);
        const label = (from, to) => `${noun} ${count(from + 1)} to ${count(to + 1)} of ${count(matching)}`;
        this.windowed = new Windowed({
            total: matching, start: Math.min(this.view.from, matching - 1), label: noun,
            header: this.diff.noun ? null : el("div", { class: "titles", "aria-hidden": "true" },
                titles(look).map((one) => el("span", null, one))),
            draw: (block) => this.block(selection, block * BLOCK, label),
            moved: (from, to) => {
                this.view.from = from;
                fill(this.range, label(from, to));
            },
        });
        fill(this.list, this.windowed.node);
    }

    /** The records of a block, or null while they are read. */
    block(selection, first, label) {
        const number = Math.floor(first / PAGE), page = selection.pages.get(number);
        if (page === undefined) {
            this.load(selection, number);
            return null;
        }
        // The page that was used last is dropped last.
        selection.pages.delete(number);
        selection.pages.set(number, page);
        const some = page.records.slice(first % PAGE, first % PAGE + BLOCK);
        return this.diff.noun ? el("div", { class: "letters" }, some.map((record) => letterOf(record, this.look)))
            : rows(some, label(first, first + some.length - 1), this.look);
    }

    /** Reads one page at a time, so that what was scrolled past is never asked for. */
    async load(selection, number) {
        if (selection.isBusy) return;
        selection.isBusy = true;
        const resume = () => {
            selection.isBusy = false;
            this.windowed.update();
        };
        const page = await this.read(selection, number, resume);
        if (page === null) return;
        selection.pages.set(number, page);
        if (selection.pages.size > PAGES_KEPT) selection.pages.delete(selection.pages.keys().next().value);
        resume();
    }

    /** A page; null if it is no longer wanted, or after showing why there is none. */
    async read(selection, number, retry) {
        const { diff, signal } = this;
        try {
            const query = { ...selection.query, after: number * PAGE, limit: PAGE };
            const page = await (diff.select?.(query) ?? readPage(diff.intent_id, query, signal));
            if (selection !== this.selection || !this.node.isConnected) return null;
            if (page.approval_digest === diff.approval_digest) return page;
            this.changed();
        } catch (error) {
            if (signal.aborted || selection !== this.selection) return null;
            const onclick = () => {
                fill(this.trouble);
                retry();
            };
            fill(this.trouble, problem(error, el("button", { type: "button", onclick }, "Try again")));
        }
        return null;
    }
}
