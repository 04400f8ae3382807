// The values of a payload by their names, and its lists of objects as tables.
//
// Promise: every value is shown, is placed by a view, or is counted on a button that shows it.

import { el, table } from "../dom.js";
import { counted } from "../words.js";
import { isObject, paged, text, value } from "./text.js";

const NAME_CHARS = 80;
const CELL_CHARS = 120;
/** Objects with more names than this between them are shown as JSON, one in each row. */
const COLUMNS_MAX = 7;

/** A payload, and the parts of it that a view has placed. Parts are named by JSON pointers. */
export class Parts {
    #placed = new Set();

    constructor(payload) {
        this.payload = payload;
    }

    at(pointer) {
        const member = (found, name) =>
            ((isObject(found) || Array.isArray(found)) && Object.hasOwn(found, name) ? found[name] : undefined);
        return typeof pointer === "string" ? namesOf(pointer).reduce(member, this.payload) : undefined;
    }

    /**
     * Returns a part if it `fits`; the caller must then show all of it.
     *
     * @param {(part: unknown) => boolean} [fits]
     */
    take(pointer, fits = (part) => typeof part === "string") {
        const part = this.at(pointer);
        if (part === undefined || !fits(part)) return undefined;
        this.#placed.add(pointer);
        return part;
    }

    /** What no view has taken, as pairs of a path and a value. */
    rest() {
        const above = new Set(Array.from(this.#placed).flatMap((pointer) =>
            pointer.split("/").map((_, at, names) => names.slice(0, at).join("/"))));
        const walk = (part, path) => {
            const pointer = pointerTo(path);
            if (this.#placed.has(pointer)) return [];
            if (!above.has(pointer)) return entries(part, path);
            return membersOf(part).flatMap(([name, member]) => walk(member, [...path, name]));
        };
        return walk(this.payload, []);
    }
}

export const pointerTo = (path) =>
    path.map((name) => `/${String(name).replaceAll("~", "~0").replaceAll("/", "~1")}`).join("");

const namesOf = (pointer) =>
    pointer.split("/").slice(1).map((name) => name.replaceAll("~1", "/").replaceAll("~0", "~"));

const membersOf = (part) =>
    (Array.isArray(part) ? Array.from(part.entries()) : isObject(part) ? Object.entries(part) : []);

const isTable = (part) => Array.isArray(part) && part.length > 1 && part.every(isObject);

/** The values in a part, each with its path. A list of plain values is one value, and so is a table. */
export function entries(part, path = []) {
    const members = isTable(part) ? [] : membersOf(part);
    const isNested = isObject(part) || members.some(([, member]) => isObject(member) || Array.isArray(member));
    if (members.length === 0 || !isNested) return [[path, part]];
    return members.flatMap(([name, member]) => entries(member, [...path, name]));
}

/** `items[0].sku`. A name that could be taken for a path has quotes. */
export function nameOf(path) {
    const step = (name, at) => (typeof name === "number" ? `[${name}]`
        : `${at > 0 ? "." : ""}${/^[^\s."[\]]+$/.test(name) ? name : JSON.stringify(name)}`);
    return path.map(step).join("");
}

/** `New price` for `records[0].set.price`. No member can imitate that, because a name with a space has quotes. */
function labelOf(path) {
    const [list, place, part, ...inner] = path;
    if (list !== "records" || place !== 0 || typeof part !== "string") return nameOf(path);
    return part === "set" && inner.length > 0 ? `New ${nameOf(inner)}` : `Record ${nameOf(path.slice(2))}`;
}

/** Pairs of a path and a value. `room` has the numbers of `values`, `rows` and `chars` to show at first. */
export function fields(all, room, unfilled = []) {
    if (all.length === 0) return null;
    const one = ([path, part]) => el("div", { class: isTable(part) && "wide" },
        el("dt", null, path.length > 0 ? text(labelOf(path), NAME_CHARS) : "Payload",
            Array.isArray(part) && (isTable(part) || part.length > room.rows)
                && ` (${counted(part.length, "entry", "entries")})`),
        el("dd", null, isTable(part) ? paged(part, room.rows, "row", (some) => rows(some, path, unfilled))
            : value(part, room.chars, unfilled)));
    return paged(all, room.values, "field", (some) => el("dl", { class: "values" }, some.map(one)));
}

function rows(objects, path, unfilled) {
    const label = nameOf(path).slice(0, NAME_CHARS) || "Payload";
    const flat = objects.map((object) => new Map(entries(object).map(([inner, part]) => [nameOf(inner), part])));
    const names = Array.from(new Set(flat.flatMap((row) => Array.from(row.keys()))));
    if (names.length > COLUMNS_MAX || names.some((name) => name === "" || !/^[ -~]{1,80}$/.test(name))) {
        return el("ol", { class: "objects", "aria-label": label },
            objects.map((object) => el("li", null, value(object, COLUMNS_MAX * CELL_CHARS, unfilled))));
    }
    const cells = (row) => names.map((name) => (row.has(name) ? value(row.get(name), CELL_CHARS, unfilled) : null));
    return el("div", { "data-sent": true }, table(label, names, flat.map((row) => ({ cells: cells(row) }))));
}
