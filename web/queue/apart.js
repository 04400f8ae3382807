// The held intents that do not wait for people: those that nobody can approve, and those that the gate reads for.

import { intentAddress } from "../address.js";
import { el, refill } from "../dom.js";
import { count } from "../words.js";
import { askQueue } from "./filters.js";
import { titleOf } from "./request.js";

/** @import { QueueIntent, QueueIntents } from "../api-types.js" */

/** The most intents of one list that are shown. */
const SHOWN_MAX = 20;

const TITLES = { nobody: "Nobody can approve these", read: "Waiting for the gate to read a target" };

/** The held intents that wait for one kind of thing. The list is hidden while it is empty. */
export class Apart {
    /**
     * @param {keyof typeof TITLES} kind
     * @param {Record<string, string>} filters
     * @param {AbortSignal} signal
     */
    constructor(kind, filters, signal) {
        this.kind = kind;
        this.filters = filters;
        this.signal = signal;
        this.total = 0;
        this.drawn = "";
        this.node = el("section", { id: `waiting-for-${kind}`, hidden: true });
    }

    async read() {
        const query = { resource: "", ...this.filters, mine: null, waiting_for: this.kind, limit: SHOWN_MAX };
        /** @type {QueueIntents} */
        const { total, intents } = await askQueue(["queue", "intents"], query, this.signal);
        const text = JSON.stringify([total, intents]);
        if (text === this.drawn) return;
        Object.assign(this, { total, drawn: text });
        this.node.hidden = total === 0;
        refill(this.node, total > 0 && [
            el("h2", null, TITLES[this.kind], " ", el("span", { class: "count" }, count(total))),
            el("ul", { class: "plain" }, intents.map(row)),
            total > intents.length && el("p", { class: "quiet" }, `And ${count(total - intents.length)} more.`),
        ]);
    }
}

/** @param {QueueIntent} intent */
function row(intent) {
    return el("li", null,
        el("a", { href: intentAddress(intent.id), id: intent.id }, el("strong", { class: "clamp" }, titleOf(intent))),
        el("p", { class: "fine" }, `${intent.resource} · ${intent.waiting_for?.message}`));
}
