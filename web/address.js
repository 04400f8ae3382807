// Where the person is, and where they were in the lists that they have left.
//
// A row's link names its list in `data-row` and its place in `data-at`. Promise: a list comes back
// scrolled as it was left, with the focus on the same row, or on the one that took its place.

/** Lists whose place is remembered. */
const LEFT_MAX = 20;

/** By address: `{scroll, id, list, at}`. */
const left = new Map();

/** Where the address points: `#/intent/int_1?from=50`. */
export function place() {
    const [path, query] = location.hash.replace(/^#\/?/, "").split("?");
    const [name, ...rest] = path.split("/").map(decoded);
    return { name: name || "queue", rest, query: new URLSearchParams(query) };
}

function decoded(part) {
    try {
        return decodeURIComponent(part);
    } catch {
        return part;
    }
}

/** The address of a view; what has no value is left out. */
export function address(view, values = {}) {
    const query = String(new URLSearchParams(Object.entries(values).filter(([, value]) => value)));
    return `#/${view}${query && `?${query}`}`;
}

export function intentAddress(id) {
    return `#/intent/${encodeURIComponent(id)}`;
}

export function agentAddress(id) {
    return `#/agent/${encodeURIComponent(id)}`;
}

/** The rule on a line of a policy file, in a version or else in the active one. */
export function ruleAddress({ file, line }, version, more) {
    return address("policies", { version, file, line, ...more });
}

/** Goes to the same view with other values. */
export function go(changes) {
    const { name, query } = place();
    location.hash = address(name, { ...Object.fromEntries(query), ...changes });
}

/** Notes the row that is opened. */
export function rememberRows(main) {
    history.scrollRestoration = "manual";
    main.addEventListener("click", ({ target }) => {
        const row = target.closest("[data-row]");
        if (row === null) return;
        left.delete(here());
        left.set(here(), { scroll: scrollY, id: row.id, list: row.dataset.row, at: Number(row.dataset.at) });
        if (left.size > LEFT_MAX) left.delete(left.keys().next().value);
    });
}

/** How the list at this address was left, if by a row; it is forgotten then. */
export function takePlace() {
    const found = left.get(here());
    left.delete(here());
    return found;
}

/** Returns to such a place; false if its list is empty now. */
export function returnTo({ scroll, id, list, at }) {
    const rows = Array.from(document.querySelectorAll(`main [data-row="${list}"]`));
    const row = rows.find((one) => one.id === id) ?? rows.findLast((one) => Number(one.dataset.at) <= at);
    if (row === undefined) return false;
    scrollTo(0, scroll);
    row.focus();
    return true;
}

function here() {
    const { name, query } = place();
    return address(name, Object.fromEntries(query));
}
