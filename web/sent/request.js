// The HTTP request that `qgate proxy` describes in the metadata of an intent.
//
// Any agent can send such metadata, so it is shown like everything else that was sent.

import { el } from "../dom.js";
import { Parts, entries, fields } from "./fields.js";
import { isObject, value } from "./text.js";

const METHOD_CHARS = 20, URL_CHARS = 2_000;
const SECTIONS = { query: "Query", headers: "Headers", params: "Values in the path" };
const BODIES = new Map([
    ["none", "Payload"], ["json", "Body, as JSON"], ["form", "Body, decoded from a form"],
    ["text", "Body, as text"], ["binary", "Body, in Base64"],
]);

/**
 * The `head` of the request, which goes above the payload, and the `rest` of the metadata.
 *
 * @param {{metadata: unknown, payload: unknown}} intent
 * @param {object} room
 */
export function httpRequest({ metadata, payload }, room) {
    const parts = new Parts({ metadata });
    const place = (/** @type {string} */ name) => `/metadata/http/${name}`;
    const line = ["method", "origin", "path", "service"].map(place), body = BODIES.get(parts.at(place("format")));
    if (!body || line.some((pointer) => typeof parts.at(pointer) !== "string")) return null;
    const [method, origin, path, service] = line.map((pointer) => parts.take(pointer));
    const isEmpty = parts.take(place("format")) === "none" && JSON.stringify(payload) === "{}";
    const sections = Object.entries(SECTIONS).map(([name, title]) => {
        const given = parts.take(place(name), isObject) ?? {};
        return Object.keys(given).length > 0 && [heading(title), fields(entries(given), room)];
    });
    const inUrl = ["params", "query"].flatMap((name) => Object.values(parts.at(place(name)) ?? {}));
    const isShown = (/** @type {unknown} */ part) => inUrl.includes(part);
    parts.take(place("from_url/record"), isShown);
    parts.take(place("from_url/fields"), (part) => isObject(part) && Object.values(part ?? {}).every(isShown));
    const head = [
        el("p", { class: "bar" },
            el("strong", { class: method === "DELETE" ? "mark bad" : "mark" }, value(method, METHOD_CHARS)), " ",
            el("code", { class: "path" }, value(origin + path, URL_CHARS)), " ",
            el("span", { class: "size" }, "Service ", value(service, URL_CHARS))),
        sections, heading(isEmpty ? "No body" : body),
    ];
    const rest = fields(parts.rest(), room);
    return { head, isEmpty, rest: rest && [heading("Other metadata"), rest] };
}

/** @param {string} title */
const heading = (title) => el("p", { class: "note part-of" }, title);
