// What is allowed and not carried out for now: freezes, which people start and end, and
// destinations that do not answer.

import { ask, every, skip } from "./api.js";
import { askPerson } from "./dialog.js";
import { button, el, facts, fill, head, prose, refill, table } from "./dom.js";
import { keepFocus, tell } from "./messages.js";
import { count, counted, later, localTime, when } from "./words.js";

const LOOK_EVERY_MS = 10_000;
const HOUR_MS = 3_600_000;

/** What a freeze may cover, and the label of its match. */
const SCOPES = {
    resource: ["A resource", "Resource, or a pattern such as crm.*"],
    agent: ["An agent", "The agent’s id, agt_…"],
    destination: ["A destination", "Destination, or a pattern"],
    environment: ["An environment", "Its name"],
    namespace: ["Everything in this namespace", null],
    all: ["Everything, in all namespaces", null],
};

/** `#/freezes`; `?scope=resource&match=crm.contacts` asks for one at once. */
export async function freezes({ root, query, me, signal }) {
    const standing = el("section"), paused = el("section");
    const read = async () => {
        const [found, { destinations }] = await Promise.all([
            ask("GET", ["v1", "freezes"], { signal }),
            me.seesDestinations ? ask("GET", ["v1", "destinations"], { signal }) : { destinations: [] },
        ]);
        drawFreezes(found.freezes);
        drawPaused(paused, destinations.filter((one) => one.paused !== null));
    };
    let drawn;
    const drawFreezes = (rows) => {
        const text = JSON.stringify(rows);
        if (text === drawn) return;
        drawn = text;
        refill(standing, rows.length > 0 ? rows.map((row) => freeze(row, me, () => act(end, row)))
            : el("p", { class: "none" }, "No freeze is active: what is allowed is carried out."));
    };
    const act = async (work, row) => {
        const answer = await work(row, me);
        if (answer === undefined) return;
        tell("good", answer);
        await read().catch(skip);
        keepFocus();
    };
    await read();
    if (signal.aborted) return;
    const asked = { scope: query.get("scope"), match: query.get("match") };
    fill(root,
        head("Freezes",
            me.freezes && button("Freeze …", () => act(begin, asked), { class: "bad", "data-decides": true })),
        el("p", { class: "quiet" }, "What a freeze covers is still decided, but not carried out."),
        standing, paused);
    every(LOOK_EVERY_MS, signal, read);
    if (asked.match && me.freezes) act(begin, asked);
}

function freeze(row, me, end) {
    const { scope, match, votes, persons_to_unfreeze: persons } = row;
    const covers = match === null ? SCOPES[scope][0] : [`The ${scope} `, el("code", null, match)];
    return el("article", { class: "sheet" },
        el("h2", null, covers, " ",
            row.settled || el("span", { class: "mark warn" }, "a call may still start")),
        el("p", null, row.reason),
        facts([
            ["By", row.by_name ?? row.by],
            ["Since", [when(row.since), ` (${localTime(row.since)})`]],
            ["Until", row.until ? [when(row.until), ` (${localTime(row.until)})`] : "people end it"],
            ["To end it", persons > 1 && `${votes.length} of ${persons} people have voted`],
            ["Id", el("code", null, row.id)],
        ]),
        me.freezes && el("p", { class: "actions" },
            button("End it …", end, { id: row.id, "data-decides": true })));
}

async function begin({ scope, match }, me) {
    const may = Object.entries(SCOPES).filter(([name]) => name !== "all" || me.freezesAll);
    const which = el("input", { id: "match", name: "match", required: true, value: match });
    const label = el("label", { for: "match" });
    const choose = () => {
        const [, title] = SCOPES[what.value];
        fill(label, title);
        label.hidden = which.hidden = which.disabled = title === null;
    };
    const what = el("select", { id: "scope", name: "scope", onchange: choose }, may.map(([name, [title]]) =>
        el("option", { value: name, selected: name === scope }, title)));
    choose();
    const span = el("select", { id: "hours", name: "hours" },
        [["", "until people end it"], [1, "for an hour"], [4, "for 4 hours"], [24, "for a day"]]
            .map(([value, title]) => el("option", { value }, title)));
    const answer = await askPerson({
        title: "Start a freeze?", tone: "bad", action: "Freeze it", isNeeded: true,
        about: el("p", null, "Until the freeze ends, nothing that it covers starts."),
        fields: [el("label", { for: "scope" }, "What it covers"), what, label, which,
            el("label", { for: "hours" }, "How long"), span],
        reason: "Reason, for those it affects",
        send: ({ hours, ...freeze }) => {
            const until = hours && later(hours * HOUR_MS);
            return ask("PUT", ["v1", "freezes"], { body: { ...freeze, until } });
        },
    });
    if (answer === undefined) return undefined;
    const { running, running_more: isMore } = answer;
    if (running.length === 0) return "It is frozen: nothing that it covers starts any more.";
    const link = ({ intent_id: id }) => el("li", null, el("a", { href: `#/intent/${id}` }, id));
    return [
        el("p", null, "It is frozen: nothing more starts. Already started: ",
            `${count(running.length)}${isMore ? "+" : ""}.`),
        el("ul", null, running.map(link)),
    ];
}

async function end(row) {
    const answer = await askPerson({
        title: "End this freeze?", action: "End the freeze", reason: "Reason, for the audit log (optional)",
        about: el("p", null, "What was allowed meanwhile is carried out at once."),
        send: ({ reason }, once) =>
            ask("POST", ["v1", "freezes", row.id, "unfreeze"], { body: { reason }, once }),
    });
    if (answer === undefined) return undefined;
    const left = answer.persons_to_unfreeze - answer.votes.length;
    return answer.ended ? "The freeze has ended."
        : `Your vote counts; ${counted(left, "more person", "more people")} needed to end it.`;
}

/** Destinations with an open circuit breaker: the gate retries them by itself. */
function drawPaused(node, rows) {
    if (rows.length === 0) return fill(node);
    fill(node, el("h2", null, "Destinations that do not answer"),
        el("p", { class: "quiet" }, "Their circuit breaker is open: allowed intents wait. One call ",
            "is tried periodically, and the first success closes the breaker."),
        table("Destinations that do not answer", ["Destination", "Why", "Since", "Next attempt"],
            rows.map(({ name, paused }) => ({ cells: [
                el("strong", null, name), prose(paused.why), when(paused.since), when(paused.next_try_at),
            ] }))));
}
