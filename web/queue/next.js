// Next in queue: intents in doubt, then what the person may approve, the soonest to expire first.
//
// It follows the list that was shown last: its filters, and by kind or one by one. Promise: within a
// round nothing is offered twice, so what somebody skips or cannot end does not trap them.

import { address, intentAddress, place } from "../address.js";
import { skip } from "../api.js";
import { el, fill } from "../dom.js";
import { tell, tellProblem } from "../messages.js";
import { askQueue } from "./filters.js";

/** Rows of each list that are searched. */
const AHEAD = 200;

let round = { filters: {}, isOneByOne: false, passed: new Set() };

/** Called by the lists of the queue; the queue itself starts a new round. */
export function beginRound(filters) {
    round = { filters, isOneByOne: false, passed: new Set() };
}

/** `kind` and `search` are those of the list, if it has any. */
export function continueOneByOne(filters) {
    round = { ...round, filters, isOneByOne: true };
}

export function kindAddress({ kind }, filters) {
    return address("held", { ...filters, kind });
}

/** Puts a link to what is next, or else to the queue, into `node`, and gives it the focus. */
export function offerNext(node, href) {
    const link = el("a", { href: href ?? queueAddress(), id: "next", class: "button act" },
        href ? "Next in queue" : "Back to the queue");
    fill(node, link);
    // Unless the person has moved on.
    if (!document.activeElement.closest("dialog, input, textarea, select")) link.focus({ preventScroll: true });
}

export async function goNext(signal) {
    try {
        const href = await findNext(signal);
        const back = el("a", { href: queueAddress() }, "Back to the queue");
        if (href !== null) location.hash = href;
        else tell("", "You have seen everything that is awaiting your approval. ", back);
    } catch (error) {
        skip(error);
        if (!signal.aborted && !error.isOffline) tellProblem(error);
    }
}

function queueAddress() {
    const { kind, search, ...filters } = round.filters;
    return address("queue", filters);
}

/** The address of what is next; null at the end of the round. */
export async function findNext(signal) {
    const { name, rest: [id], query } = place();
    const { passed, isOneByOne, filters: { kind, search, ...filters } } = round;
    const here = name === "intent" ? id : query.get("kind");
    if (here) passed.add(here);
    const read = (path, more) => askQueue(path, { ...more, limit: AHEAD }, signal);
    const isNew = (row) => !passed.has(row.id);
    const doubt = (await read(["intents"], { phase: "in_doubt", waiting_for: null })).intents.find(isNew);
    if (doubt) return intentAddress(doubt.id);
    // One who has left a kind's page by its buttons is done with that kind.
    if (isOneByOne && !passed.has(kind)) {
        const { intents } = await read(["queue", "intents"], { ...filters, kind, search, mine: true });
        const member = intents.find(isNew);
        if (member) return intentAddress(member.id);
        if (kind) passed.add(kind);
    }
    const { groups } = await read(["queue"], { ...filters, mine: true });
    const group = groups.find((one) => !passed.has(one.kind) && (one.count > 1 || isNew(one.sample[0])));
    if (group === undefined) return null;
    return group.count === 1 ? intentAddress(group.sample[0].id) : kindAddress(group, filters);
}
