// The overview: what policy decided in a period, what people then did, and which budgets are tight.

import { address, agentAddress } from "../address.js";
import { ask } from "../api.js";
import { el, fill, head, problem } from "../dom.js";
import { count, counted, decimal, localTime, when } from "../words.js";
import { decisionChart } from "./chart.js";
import {
    DECISIONS, REVIEWS, bar, breakdown, budgetBar, budgetShare, duration, percent, ruleName, statisticsAddress, sum,
} from "./figures.js";
import {
    auditAddress, columnsOf, coverage, periodField, periodOf, readStatistics,
} from "./period.js";

const RULES_SHOWN = 6, BUDGETS_SHOWN = 6;
const STOPS = { held: "Held", blocked: "Blocked", duplicates: "Duplicate" };
const REQUESTS = "intent_submitted,duplicate_refused";
/** A budget is listed once this share of it is used. */
const NEAR_LIMIT = 0.5;
const BUDGET_PAGE_ROWS = 1_000, BUDGET_PAGES_MAX = 10;

/** `#/overview?period=30d`. */
export async function overview({ root, query, signal }) {
    const period = periodOf(query), found = await readStatistics(period, signal);
    if (signal.aborted) return;
    const budgets = el("div", null, none("Loading …"));
    const hasRequests = sum(found.decisions) > 0;
    fill(root, head("Overview", periodField(period)),
        el("p", { class: "quiet" }, `Requests since ${localTime(found.covered_since)}.`),
        coverage(found),
        keyFigures(found),
        el("div", { class: "panels" },
            panel("over-time", "Decisions over time", `Requests per ${period.per}`,
                hasRequests ? decisionChart(columnsOf(period, found), found.decisions)
                    : none("No agent made a request in this period.")),
            panel("stopped", "What was stopped, and why",
                el("a", { href: address("policies", { period: period.id }) }, "All rules"),
                stoppedByRule(found, period)),
            panel("reviews", "Time to decide",
                "From the request to the last approval or the rejection",
                reviews(found)),
            panel("agents", "Busiest agents",
                found.agents_total > found.agents.length
                    && `${found.agents.length} of ${count(found.agents_total)}`,
                agents(found)),
            panel("tight", "Budgets near their limit",
                el("a", { href: "#/budgets" }, "All budgets"), budgets)));
    tightBudgets(signal).catch((error) => problem(error))
        .then((shown) => signal.aborted || fill(budgets, shown));
}

const none = (text) => el("p", { class: "nothing" }, text);

function panel(id, title, aside, content) {
    return el("section", { class: "panel", id, "aria-labelledby": `${id}-title` },
        el("div", { class: "head" }, el("h2", { id: `${id}-title` }, title),
            aside && el("p", { class: "fine" }, aside)),
        content);
}

/** Rows of a name, a figure, a bar and a line of details. */
function ranking(rows) {
    return el("ol", { class: "ranking" }, rows.map(({ name, figure, meter, details }) =>
        el("li", null, el("div", null, name), el("b", null, figure), meter,
            details && el("p", { class: "fine" }, details))));
}

function keyFigures(found) {
    const { decisions, reviews: { waiting } } = found;
    const { median_ms: median, p90_ms: most } = found.time_to_decide;
    const all = sum(decisions), { allowed, standing, held, blocked, duplicates } = decisions;
    const figure = (title, value, filters, note) => el("div", null, el("dt", null, title),
        el("dd", null, !filters || value === "0" ? value
            : el("a", { href: auditAddress(found, filters) }, value)),
        note && el("dd", { class: "fine" }, note));
    const share = (part) => all > 0 && `${percent(part, all)} of requests`;
    const entered = (phase) => ({ kind: "intent_submitted", phase });
    return el("dl", { class: "figures" },
        figure("Requests", count(all), { kind: REQUESTS },
            all > 0 && `from ${counted(found.agents_total, "agent")}`),
        figure("Allowed", count(allowed + standing), entered("allowed"),
            standing > 0 ? `${count(standing)} by standing approval` : share(allowed)),
        figure("Held", count(held), { kind: "held" },
            waiting > 0 ? el("a", { href: "#/queue" }, `${count(waiting)} awaiting approval`)
                : share(held)),
        figure("Blocked", count(blocked), entered("blocked"), share(blocked)),
        figure("Duplicates", count(duplicates), { kind: "duplicate_refused" }, share(duplicates)),
        figure("Median time to decide", median === null ? "None" : duration(median), null,
            most !== null && `90% within ${duration(Math.max(most, 1_000))}`));
}

function stoppedByRule({ rules }, period) {
    const names = Object.keys(STOPS), stopping = rules.filter((one) => sum(one, names) > 0);
    if (stopping.length === 0) return none("No rule stopped a request in this period.");
    return ranking(stopping.slice(0, RULES_SHOWN).map((one) => ({
        name: el("a", { href: statisticsAddress(one, period), class: "clamp" },
            ruleName(one.rule)),
        figure: count(sum(one, names)),
        meter: bar(one, sum(stopping[0], names), names),
        details: [breakdown(one, STOPS), el("span", { class: "origin" },
            one.rule.gate === null ? "Built in" : el("bdi", null, one.rule.gate),
            !one.active && ", no longer in force")],
    })));
}

function reviews({ reviews: ends, time_to_decide: { count: decided, histogram } }) {
    if (sum(ends) === 0) return none("No request was held in this period.");
    const highest = Math.max(...histogram.map((range) => range.count));
    const row = ({ under_seconds: under, count: number }, at) => {
        const [from, to] =
            [histogram[at - 1]?.under_seconds, under].map((s) => s && duration(s * 1_000));
        return el("tr", null,
            el("th", { scope: "row" },
                !from ? `Under ${to}` : to ? `${from} to ${to}` : `${from} or more`),
            el("td", null, bar({ time: number }, highest)), el("td", null, count(number)));
    };
    return [
        decided === 0 ? none("Nobody has decided one of these requests yet.")
            : el("table", { class: "histogram", "aria-label": "Intents by time to decide" },
                el("tbody", null, histogram.map(row))),
        el("h3", null, `What became of ${counted(sum(ends), "held intent")}`),
        bar(ends, sum(ends), Object.keys(REVIEWS)),
        el("p", { class: "fine parts" }, breakdown(ends, REVIEWS)),
    ];
}

function agents(found) {
    if (found.agents.length === 0) return none("No agent made a request in this period.");
    const titles = { ...DECISIONS, ...STOPS, standing: "By standing approval" };
    return ranking(found.agents.map(({ agent_id: agent, name, decisions }) => ({
        name: el("a", { href: agentAddress(agent), class: "one-line" },
            el("bdi", { "data-sent": true }, name ?? agent)),
        figure: count(sum(decisions)),
        meter: bar(decisions, sum(found.agents[0].decisions), Object.keys(DECISIONS)),
        details: breakdown(decisions, titles),
    })));
}

/** The keys of budgets that have used the largest share of their limit, as they are now. */
async function tightBudgets(signal) {
    const all = [];
    let after;
    for (let pages = 0; pages < BUDGET_PAGES_MAX && after !== null; pages += 1) {
        const page = await ask("GET", ["v1", "budgets"],
            { query: { after, limit: BUDGET_PAGE_ROWS }, signal });
        all.push(...page.budgets);
        after = page.next;
    }
    if (all.length === 0 && after === null) return none("The active policies have no budgets.");
    const near = all.filter((one) => budgetShare(one) >= NEAR_LIMIT)
        .sort((one, other) => budgetShare(other) - budgetShare(one));
    const rest = near.length - BUDGETS_SHOWN;
    return [
        near.length === 0 ? none("No budget has used half of its limit.")
            : ranking(near.slice(0, BUDGETS_SHOWN).map(budgetRow)),
        rest > 0 && el("p", { class: "fine" },
            `${counted(rest, "more key has", "more keys have")} used at least half.`),
        after !== null && el("p", { class: "fine" },
            `Only ${counted(all.length, "key")} were compared. Others may be closer to a limit.`),
    ];
}

function budgetRow(row) {
    const { gate, budget, key, used, max, unit, window, exceeded, room_at: at } = row;
    return {
        name: el("span", { class: "one-line" },
            el("a", { href: address("budgets", { gate, budget }) }, budget),
            key && [" for ", el("code", { "data-sent": true, title: key }, key)]),
        figure: exceeded ? el("span", { class: "mark warn" }, "Used up") : percent(budgetShare(row), 1),
        meter: budgetBar(row),
        details: [`${decimal(used)} of ${decimal(max)}${unit ? `\u00a0${unit}` : ""} ${window}`,
            exceeded && at && [" · Available again ", when(at)]],
    };
}
