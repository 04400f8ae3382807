// An undo on the page of its intent: its plan while it is held, then its progress, then its result.
//
// Promise: the result is the gate's count of records, whatever phase the intent has ended in.

import { ask } from "../api.js";
import { button, el, fill, problem, refill } from "../dom.js";
import { undoButton } from "../find/totals.js";
import { say } from "../messages.js";
import { count, counted } from "../words.js";
import { exceptParameter } from "./exceptions.js";
import { itemList, stateTiles } from "./items.js";
import { ITEMS_MAX, addedRows, describeSelection, firstChanges, planSummary } from "./plan.js";

/** @import { Undo, UndoPlan } from "../api-types.js" */
/** @import { Me } from "../view.js" */

export class StartedUndo {
    summary = el("section", { class: "undo", "aria-labelledby": "undo" });
    list = el("div");
    /** @type {Undo | undefined} */
    status;
    /** @type {UndoPlan | undefined} */
    #plan;
    /** @type {HTMLElement | null} */
    #selection = null;

    /**
     * @param {string} id
     * @param {Me} me
     * @param {AbortSignal} signal
     */
    constructor(id, me, signal) {
        this.path = ["v1", "undos", id];
        this.me = me;
        this.signal = signal;
    }

    get isRunning() {
        return this.status?.done === false && this.status.phase !== "held";
    }

    /** What an approval is about. */
    about() {
        return [this.#overview(), this.#plan && firstChanges(this.#plan)];
    }

    #overview() {
        return this.#plan ? planSummary(this.#plan) : [stateTiles(this.status?.counts ?? {}),
            el("p", { class: "quiet" }, "These records have not been compared with their current values.")];
    }

    /** Reads its state, and draws what has changed. */
    async update() {
        const { me, signal, status: before } = this, status = await this.#read(0);
        if (JSON.stringify(status) === JSON.stringify(before)) return;
        this.#selection ??= status.selection && await describeSelection(status.selection, signal);
        if (status.done) {
            const rest = status.restored === status.total ? [] : (await this.#read(ITEMS_MAX)).rest;
            fill(this.list, itemList("Not restored", rest, status.total - status.restored));
            if (before) say(result(status));
        } else if (status.phase !== "held") {
            fill(this.list);
        } else if (me.decides && !this.#plan) {
            await this.#compare();
        }
        this.status = status;
        this.#draw(status);
    }

    /**
     * @param {number} limit
     * @returns {Promise<Undo>}
     */
    #read(limit) {
        return ask("GET", this.path, { query: { limit }, signal: this.signal });
    }

    async #compare() {
        fill(this.list, el("p", { class: "quiet", role: "status" }, "Comparing the writes with the current values …"));
        try {
            /** @type {UndoPlan} */
            const plan = await ask("GET", [...this.path, "plan"], { query: { limit: ITEMS_MAX }, signal: this.signal });
            this.#plan = plan;
            fill(this.list, itemList("Net change of each record", plan.items, plan.total));
            if (this.status) this.#draw(this.status);
            this.list.querySelector("h2")?.focus();
        } catch (error) {
            fill(this.list, problem(error, button("Try again", () => this.#compare())));
        }
    }

    /** @param {Undo} status */
    #draw(status) {
        const { phase, done, complete, selection, reason, withdrawn, counts } = status, isHeld = phase === "held";
        const except = exceptParameter(status.except);
        refill(this.summary,
            el("h2", { id: "undo" }, isHeld ? "What this undo would do" : done ? result(status) : "Restoring …"),
            this.isRunning && progress(status), isHeld ? this.#overview() : stateTiles(counts),
            !isHeld && addedRows(status.added_rows),
            !isHeld && status.warning && el("p", { class: "notice warn" }, status.warning),
            withdrawn > 0 && el("p", null, `Starting it cancelled ${counted(withdrawn, "intent")} that had not run.`),
            this.#selection, reason && el("p", { class: "claim said", "data-sent": true }, `“${reason}”`),
            done && selection && this.me.decides && el("p", { class: "actions" },
                !complete && undoButton("Repeat for the rest …", { ...selection, except }, { id: "repeat" }),
                button("Show all records", () => this.#compare(), { id: "all-records" })));
    }
}

/** @param {Undo} status */
function result({ selection, restored, partly_restored: partly, total }) {
    const more = partly > 0 ? `, and ${count(partly)} in part` : "";
    return selection ? `Restored ${count(restored)} of ${count(total)}${more}` : "The plan and the result were erased";
}

/** @param {Undo} status */
function progress({ steps, steps_done: done, waiting_for: obstacle }) {
    return [
        el("progress", { max: steps, value: (done > 0 || obstacle) && done, "aria-labelledby": "undo" }),
        el("p", { class: "quiet" }, `${count(done)} of ${counted(steps, "step")} done. `,
            "It continues if you close this page."),
        obstacle && el("p", { class: "notice warn" }, `It is waiting for ${obstacle}.`),
    ];
}
