// The records that a person leaves out of an undo. The address has them, so that a link shows the same plan.

import { el } from "../dom.js";

/** @import { UndoException, UndoItem } from "../api-types.js" */

/** The states of records that a plan would write. */
const CHOOSABLE = ["pending", "changed", "left_out"];

/** @param {UndoException | UndoItem} one */
const keyOf = ({ record, resource, table }) => JSON.stringify([record, resource, table]);

/**
 * The value of `except` in an address.
 *
 * @param {UndoException[]} [exceptions]
 */
export function exceptParameter(exceptions = []) {
    return exceptions.length > 0 ? JSON.stringify(exceptions) : "";
}

/** The choice of a person, which may differ from the plan on the screen. */
export class Exceptions {
    /** @type {Map<string, UndoException>} */
    #chosen = new Map();
    #planned;
    #changed;

    /**
     * @param {UndoItem[]} items Those of the plan.
     * @param {() => void} changed
     */
    constructor(items, changed) {
        for (const item of items) this.#choose(item, item.state === "left_out");
        this.#planned = new Set(this.#chosen.keys());
        this.#changed = changed;
    }

    get all() {
        return Array.from(this.#chosen.values());
    }

    /** Whether the plan has left out exactly the chosen records. */
    get arePlanned() {
        return this.#chosen.size === this.#planned.size && [...this.#planned].every((key) => this.#chosen.has(key));
    }

    /**
     * The box that leaves out a record.
     *
     * @param {UndoItem} item
     * @param {boolean} isTabbed
     */
    box(item, isTabbed) {
        if (item.record === null || !CHOOSABLE.includes(item.state)) return null;
        /** @type {HTMLInputElement} */
        const input = el("input", {
            type: "checkbox", checked: this.#chosen.has(keyOf(item)), tabindex: !isTabbed && "-1",
            "aria-label": `Leave out ${item.record}`,
            onchange: () => {
                this.#choose(item, input.checked);
                this.#changed();
            },
        });
        return el("label", { class: "leave-out" }, input);
    }

    /**
     * @param {UndoItem} item
     * @param {boolean} isLeftOut
     */
    #choose(item, isLeftOut) {
        const { record, resource, table } = item;
        if (isLeftOut && record !== null) this.#chosen.set(keyOf(item), { record, resource, table });
        else this.#chosen.delete(keyOf(item));
    }
}
