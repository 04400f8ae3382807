// What is allowed and not carried out for now: freezes, which people start and end, and
// destinations that do not answer.

import { address, agentAddress } from "./address.js";
import { ask, every, skip } from "./api.js";
import { askPerson } from "./dialog.js";
import { button, el, facts, fill, head, prose, refill, table } from "./dom.js";
import { keepFocus, tell } from "./messages.js";
import { capitalized, count, counted, later, localTime, when } from "./words.js";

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
        drawFreezes(await Promise.all(found.freezes.map((row) => withAgentName(row, me, signal))));
        drawPaused(paused, destinations.filter((one) => one.paused !== null));
    };
    let drawn;
    const drawFreezes = (rows) => {
        const text = JSON.stringify(rows);
        if (text === drawn) return;
        drawn = text;
        refill(standing, rows.length > 0 ? rows.map((row) => freeze(row, me, () => act(endFreeze, row)))
            : el("p", { class: "none" }, "There are no active freezes."));
    };
    const act = async (work, row) => {
        const answer = await work(row, me);
        if (answer === undefined) return;
        if (answer.warning) tell("bad", prose(capitalized(answer.warning)));
        else tell("good", answer);
        await read().catch(skip);
        keepFocus();
    };
    await read();
    if (signal.aborted) return;
    const asked = { scope: query.get("scope"), match: query.get("match") };
    fill(root,
        head("Freezes",
            me.freezes && button("Freeze …", () => act(beginFreeze, asked), { class: "bad", "data-decides": true })),
        el("p", { class: "quiet" }, "A freeze pauses execution. Intents can still be approved, and run once it ends."),
        standing, paused);
    every(LOOK_EVERY_MS, signal, read);
    if (asked.match && me.freezes) act(beginFreeze, asked);
}

/** The name stays unknown for those who may not read the agent. */
async function withAgentName(row, me, signal) {
    if (row.scope !== "agent" || !me.reads) return row;
    const agent = await ask("GET", ["v1", "agents", row.match], { signal }).catch(skip);
    return { ...row, name: agent?.name };
}

function freeze(row, me, end) {
    const { scope, match, name, votes, persons_to_unfreeze: persons } = row;
    const covers = match === null ? SCOPES[scope][0]
        : [`${capitalized(scope)} `, name ? el("a", { href: agentAddress(match) }, name) : el("code", null, match)];
    return el("article", { class: "sheet" },
        el("h2", null, covers, " ",
            row.settled || el("span", { class: "mark warn" }, "A call may still start")),
        el("p", null, row.reason),
        facts([
            ["Started by", row.by_name ?? row.by],
            ["Since", [when(row.since), ` (${localTime(row.since)})`]],
            ["Ends", row.until ? [when(row.until), ` (${localTime(row.until)})`] : "Ended manually"],
            ["Votes to end it", persons > 1 && `${votes.length} of ${persons}`],
        ]),
        el("details", null, el("summary", null, "Technical details"),
            facts([["Id", el("code", null, row.id)], ["Matches", match && el("code", null, match)]])),
        me.freezes && el("p", { class: "actions" },
            button("End freeze …", end, { id: row.id, "data-decides": true })));
}

/** With the `name` of what is to be frozen, the dialog does not ask for a scope. */
export async function beginFreeze({ scope, match, name: known }, me) {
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
        [["", "Until it is ended manually"], [1, "1 hour"], [4, "4 hours"], [24, "1 day"]]
            .map(([value, title]) => el("option", { value }, title)));
    const answer = await askPerson({
        title: known ? `Freeze ${known}?` : "Start a freeze?", tone: "bad", action: "Freeze it", isNeeded: true,
        about: el("p", null, "Until the freeze ends, nothing that it covers starts."),
        fields: [!known && [el("label", { for: "scope" }, "Scope"), what, label, which],
            el("label", { for: "hours" }, "Duration"), span],
        reason: "Reason, for those it affects",
        send: ({ hours, ...freeze }) => {
            const until = hours && later(hours * HOUR_MS);
            return ask("PUT", ["v1", "freezes"], { body: { ...known && { scope, match }, ...freeze, until } });
        },
    });
    if (answer === undefined) return undefined;
    const { running, running_more: isMore, warning } = answer;
    if (warning) return { warning };
    if (running.length === 0 && !isMore) {
        return "The freeze is active. Nothing that it covers will start.";
    }
    const link = ({ intent_id: id }) => el("li", null, el("a", { href: `#/intent/${id}` }, id));
    return [
        el("p", null, "The freeze is active. Already running: ",
            `${count(running.length)}${isMore ? "+" : ""}.`),
        el("ul", null, running.map(link)),
    ];
}

/** The allowed intents that a freeze holds back. `freeze` is undefined if it could not be read. */
function aboutToRun(freeze) {
    if (!freeze) return el("p", null, "Intents that were allowed during the freeze will run immediately.");
    const { waiting = [], waiting_more: isMore } = freeze, total = waiting.reduce((sum, one) => sum + one.intents, 0);
    if (total === 0 && !isMore) return el("p", null, "No allowed intent is waiting for it.");
    const cells = ({ agent_id: agent, agent_name: name, resource, intents }) => ({
        cells: [
            el("span", { "data-sent": true }, name), el("code", { class: "wraps", "data-sent": true }, resource),
            el("a", { href: address("intents", { agent, resource, outcome: "allowed" }) }, counted(intents, "intent")),
        ],
    });
    return [
        el("p", { class: "notice warn" },
            `${isMore ? "At least " : ""}${counted(total, "allowed intent")} will run immediately.`),
        table("Waiting intents", ["Agent", "Resource", "Waiting"], waiting.map(cells)),
    ];
}

export async function endFreeze(row) {
    const current = await ask("GET", ["v1", "freezes", row.id]).catch(skip);
    const answer = await askPerson({
        title: "End this freeze?", action: "End the freeze", reason: "Reason, for the audit log (optional)",
        about: aboutToRun(current),
        send: ({ reason }, once) =>
            ask("POST", ["v1", "freezes", row.id, "unfreeze"], { body: { reason }, once }),
    });
    if (answer === undefined) return undefined;
    const left = answer.persons_to_unfreeze - answer.votes.length;
    return answer.ended ? "The freeze has ended."
        : `Your vote was recorded. Ending the freeze needs ${counted(left, "more vote")}.`;
}

/** Destinations with an open circuit breaker: the gate retries them by itself. */
function drawPaused(node, rows) {
    if (rows.length === 0) return fill(node);
    fill(node, el("h2", null, "Unreachable destinations"),
        el("p", { class: "quiet" }, "Their circuit breaker is open: allowed intents wait. One call ",
            "is tried periodically, and the first success closes the breaker."),
        table("Unreachable destinations", ["Destination", "Reason", "Since", "Next attempt"],
            rows.map(({ name, paused }) => ({ cells: [
                el("strong", null, name), prose(paused.why), when(paused.since), when(paused.next_try_at),
            ] }))));
}
