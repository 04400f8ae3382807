// The view of each kind of action. The gate names the kind, and where its parts are in the payload.
//
// Invariant: a view shows all of each part that it takes. A part of another type than expected is not taken, and so
// appears among the other fields.

import { el } from "../dom.js";
import { count, counted } from "../words.js";
import { fields } from "./fields.js";
import { block, code, difference, fileLines, patchLines } from "./lines.js";
import { isObject, paged, text, value } from "./text.js";

const PATH_CHARS = 2_000;
const WORD_CHARS = 40;
const WORDS_SHOWN = 6;

/** Each takes the `Parts` of a payload, the gate's view of it and the room, and returns its `label` and `body`. */
export const VIEWS = {
    sql: (parts, view, room) => {
        const shown = program("SQL statement", "statement")(parts, view, room);
        const isNumbered = shown && parts.at(view.parts.statement).includes("$1");
        const given = isNumbered && parts.take("/params", (part) => Array.isArray(part) && part.length > 0);
        const numbered = given && fields(given.map((part, at) => [[`$${at + 1}`], part]), room);
        return shown && { ...shown, body: [shown.body, numbered] };
    },
    shell: program("Shell command", "command"),
    graphql: program("GraphQL request", "query"),
    http, file, edit,
    // A payment with `to` and `message` must not be laid out as a mail.
    money: () => ({ label: "Fields" }),
};

const bar = (...children) => el("p", { class: "bar" }, children);
const note = (words) => el("p", { class: "note" }, words);
const pathOf = (path) => path !== undefined && el("code", { class: "path" }, value(path, PATH_CHARS));

function program(label, role) {
    return (parts, { parts: places, marks = [] }, room) => {
        const whole = parts.take(places[role]);
        if (whole === undefined) return null;
        // They are named above the code, since one of them may be far down or in what is cut.
        const words = Array.from(new Set(marks.filter(({ kind }) => kind === "destructive")
            .map(({ start, end }) => whole.slice(start, end))));
        const warning = words.length > 0 && el("p", { class: "bar destructive" }, el("strong", null, "Destructive:"),
            words.slice(0, WORDS_SHOWN).map((word, at) =>
                [at > 0 ? " · " : " ", el("code", null, text(word, WORD_CHARS))]),
            words.length > WORDS_SHOWN && ` and ${count(words.length - WORDS_SHOWN)} more`);
        return { label, body: [warning, code(whole, marks, { ...room, lines: room.codeLines })] };
    };
}

function http(parts, { parts: places }) {
    const url = parts.take(places.url);
    if (url === undefined) return null;
    const method = parts.take(places.method), tone = method?.toUpperCase() === "DELETE" ? "bad" : "";
    return {
        label: "HTTP request",
        body: bar(method !== undefined && el("strong", { class: `mark ${tone}` }, value(method, WORD_CHARS)), " ",
            pathOf(url)),
    };
}

/** The rollback of a guarded call, as the difference between its two states. */
export function restoring(parts, room) {
    const [from, to] = ["/from", "/to"].map((place) => JSON.stringify(parts.take(place, () => true), null, 2));
    return {
        label: "Rollback of a guarded call",
        body: [
            bar(pathOf(parts.take("/function"))),
            note("A worker restores the earlier state (+), if the target still has the written one (−)."),
            block(difference(from, to), room),
        ],
    };
}

function file(parts, { parts: places }, room) {
    const content = parts.take(places.content);
    if (content === undefined) return null;
    const lines = fileLines(content);
    return {
        label: "File write",
        body: [
            bar(pathOf(parts.take(places.path)), " ", el("span", { class: "size" }, counted(lines.length, "line"))),
            content === "" ? note("The content is empty.") : block(lines, room),
            content !== "" && !content.endsWith("\n") && note("No newline at end of file"),
        ],
    };
}

function edit(parts, { parts: places }, room) {
    const pair = (old, now) => [old, now].every((place) => typeof parts.at(place) === "string")
        && difference(parts.take(old), parts.take(now));
    const listed = parts.at(places.edits), patch = parts.take(places.patch);
    const ofList = (one, at) => {
        const names = isObject(one) ? Object.keys(one).filter((name) => /^\w+$/.test(name)) : [];
        const place = (pattern) => {
            const found = names.filter((name) => pattern.test(name) && typeof one[name] === "string");
            return found.length === 1 ? `${places.edits}/${at}/${found[0]}` : undefined;
        };
        const lines = pair(place(/^(old|search|find)/i), place(/^(new|replace)/i));
        return lines && { lines, title: `Edit ${count(at + 1)} of ${count(listed.length)}` };
    };
    const single = pair(places.old, places.new);
    const edits = [
        single && { lines: single }, patch !== undefined && { lines: patchLines(patch) },
        ...Array.isArray(listed) ? listed.map(ofList) : [],
    ].filter(Boolean);
    if (edits.length === 0) return null;
    const total = (tone) => count(edits.flatMap(({ lines }) => lines).filter((line) => line.tone === tone).length);
    const one = ({ title, lines }) =>
        [title && note(title), lines.length > 0 ? block(lines, room) : note("Both texts are empty.")];
    return {
        label: "File edit",
        body: [
            bar(pathOf(parts.take(places.path)), " ", el("span", { class: "size" },
                el("span", { class: "plus" }, `${total("added")} added`), ", ",
                el("span", { class: "minus" }, `${total("removed")} removed`))),
            paged(edits, room.rows, "edit", (some) => some.map(one)),
        ],
    };
}
