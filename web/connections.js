// What is connected to the gate: agents, destinations, channels and the backup, each with its state and last use.
//
// The page only reads. Promise: what could not be found out is never shown as unused or as working.

import { address, agentAddress, intentAddress } from "./address.js";
import { ask } from "./api.js";
import { el, fill, head, long, prose, table } from "./dom.js";
import { capitalized, counted, mark, when } from "./words.js";

/**
 * @import { AgentList, ChannelList, Cluster, Delivery, DeliveryList, DestinationList, IntentList, ListedAgent,
 *     ListedChannel, ListedDestination, QueueIntents } from "./api-types.js"
 * @import { ViewParts } from "./view.js"
 */

/** Accounts of one page. Each agent among them costs a request. */
const ACCOUNTS_MAX = 100;
/** The newest deliveries of a channel that are looked at, and the failed ones among them that are listed. */
const DELIVERIES_READ = 100, FAILURES_SHOWN = 5;
/** The held intents of a destination among which a failed preview is looked for. */
const READS_MAX = 20;
/** Requests in flight. */
const AT_ONCE = 6;
const ERROR_CHARS = 200;
/** A backup that is older than this is behind, as in the alert rules. */
const BACKUP_LATE_SECONDS = 60;

/** @type {(tone: string, words: string) => HTMLElement} */
const state = (tone, words) => el("span", { class: `mark ${tone}` }, words);
const quiet = (/** @type {string} */ words) => el("span", { class: "quiet" }, words);

/**
 * `#/connections`; `after` is the cursor of a later page of agents.
 *
 * @param {ViewParts} parts
 */
export async function connections({ root, query, me, signal }) {
    /** @type {(path: string[], query?: object) => Promise<any>} */
    const read = (path, more) => ask("GET", ["v1", ...path], { query: more, signal });
    const after = query.get("after");
    /** @type {[AgentList, DestinationList, ChannelList, Cluster | false]} */
    const [accounts, { destinations }, { channels }, cluster] = await Promise.all([
        read(["agents"], { limit: ACCOUNTS_MAX, after }), read(["destinations"]), read(["channels"]),
        me.seesCluster && read(["cluster"]),
    ]);
    const newest = async (/** @type {object} */ filter) => lastUse(await read(["intents"], { ...filter, limit: 1 }));
    const programs = accounts.agents.filter(({ role }) => role === "agent" || role === "worker");
    const agentRows = await rowsOf(programs, async (one) =>
        agentCells(one, one.role === "agent" ? await newest({ agent: one.id }) : quiet("Not recorded")));
    const destinationRows = await rowsOf(destinations, async (one) =>
        destinationCells(one, await newest({ resource: one.name }),
            await read(["queue", "intents"], { resource: one.name, waiting_for: "read", limit: READS_MAX })));
    const channelRows = await rowsOf(channels, async (one) =>
        channelCells(one, await read(["channels", one.name, "deliveries"], { limit: DELIVERIES_READ })));
    if (signal.aborted) return;
    const turn = (/** @type {string} */ title, /** @type {string?} */ to) =>
        el("a", { href: address("connections", { after: to }) }, title);
    fill(root, head("Connections"), el("div", { class: "connections" },
        el("section", null, el("h2", null, "Backup"), backup(cluster)),
        list("Destinations", ["Kind", "State", "Last request"], destinationRows,
            "There is no destination, so agents make their writes themselves. `qgate destination put` adds one."),
        list("Channels", ["Kind", "State", "Last delivery", "Failed deliveries"], channelRows,
            "There is no channel, so nobody is told when a request waits. `qgate channel put` adds one."),
        list("Agents", ["Role", "State", "Last request"], agentRows,
            after || accounts.next ? "This page has only the accounts of people."
                : "There is no agent. `qgate agent register` adds one."),
        (after || accounts.next) && el("p", { class: "actions turns" },
            after && turn("First agents", null), accounts.next && turn("More agents", accounts.next))));
}

/**
 * @template T
 * @param {T[]} items
 * @param {(item: T) => Promise<unknown[]>} cellsOf
 */
async function rowsOf(items, cellsOf) {
    const rows = [];
    for (let from = 0; from < items.length; from += AT_ONCE) {
        rows.push(...await Promise.all(items.slice(from, from + AT_ONCE).map(cellsOf)));
    }
    return rows.map((cells) => ({ cells }));
}

/** @type {(title: string, columns: string[], rows: {cells: unknown[]}[], none: string) => HTMLElement} */
const list = (title, columns, rows, none) => el("section", null, el("h2", null, title),
    rows.length > 0 ? table(title, ["Name", ...columns], rows) : el("p", { class: "quiet" }, prose(none)));

/**
 * A filtered page can be empty although older intents match.
 *
 * @param {IntentList} page
 */
function lastUse({ intents: [last], next, live_since: archived }) {
    if (!last) return quiet(next === null && !archived ? "Never" : "None recently");
    return [el("a", { href: intentAddress(last.id) }, when(last.created_at)), " ", mark(last.phase)];
}

/** @type {(agent: ListedAgent, use: unknown) => unknown[]} */
const agentCells = ({ id, name, role, status }, use) => [
    el("a", { href: agentAddress(id), class: "wraps" }, name), capitalized(role),
    state(status === "active" ? "good" : "warn", capitalized(status)), use,
];

/** @type {(destination: ListedDestination, use: unknown, unread: QueueIntents) => unknown[]} */
const destinationCells = ({ name, kind, paused }, use, { intents }) => [
    el("a", { href: address("intents", { resource: name }), class: "wraps" }, name), kind,
    paused ? [state("bad", "Paused"), " ", when(paused.since), el("p", { class: "fine" }, prose(paused.why))]
        : intents.some((one) => one.waiting_for?.cause === "preview_failed") ? state("bad", "Cannot be read")
            : state("good", "No known fault"),
    use,
];

/**
 * @param {ListedChannel} channel
 * @param {DeliveryList} found
 */
function channelCells({ name, kind }, { deliveries, next }) {
    const failed = deliveries.filter(({ status, error }) => status !== "delivered" && error);
    const last = deliveries.find(({ status }) => status === "delivered");
    const latest = deliveries.find((one) => one === last || failed.includes(one));
    const failure = (/** @type {Delivery} */ one) => el("li", null,
        one.intent_id ? el("a", { href: intentAddress(one.intent_id) }, when(one.fired_at)) : when(one.fired_at), ": ",
        el("span", { class: "wraps" }, long(one.error ?? "", ERROR_CHARS)),
        one.status === "pending" && " (it is being retried)");
    const failures = `${counted(failed.length, "failure")}${next ? ` among the newest ${DELIVERIES_READ}` : ""}`;
    return [
        el("span", { class: "wraps" }, name), kind,
        !latest ? state("", "Not used yet") : latest === last ? state("good", "Working") : state("bad", "Failing"),
        last ? when(last.ended_at) : quiet("None recently"),
        failed.length === 0 ? quiet("None") : el("details", { open: latest !== last },
            el("summary", null, failures), el("ul", { class: "plain" }, failed.slice(0, FAILURES_SHOWN).map(failure))),
    ];
}

/** @param {Cluster | false} cluster */
function backup(cluster) {
    if (!cluster) return el("p", { class: "quiet" }, "Only those who run the cluster can see its backup.");
    const age = cluster.backup?.age_seconds;
    const say = (/** @type {string} */ tone, /** @type {string} */ lead, /** @type {string} */ more) =>
        el("p", { class: `notice ${tone}` }, el("strong", null, lead), " ", prose(more));
    if (age === undefined) {
        return say("warn", "There is no continuous backup.",
            "If the cluster’s disks are lost, so is the audit log. Add `backup` to the configuration of each node.");
    }
    if (age === null) return say("warn", "No backup is complete yet.", "If this lasts, see the leader’s log.");
    const loss = `A restore would lose the last ${counted(age, "second")}.`;
    return age > BACKUP_LATE_SECONDS ? say("bad", "The backup is behind.", `${loss} See the leader’s log.`)
        : say("good", "The backup is up to date.", loss);
}
