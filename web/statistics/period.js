// The period of the statistics: its choice, its division into columns, and what the gate covered.
//
// Promise: figures that cover less than the chosen period never appear without a notice.

import { address } from "../address.js";
import { ask } from "../api.js";
import { el, notice } from "../dom.js";
import { selectField } from "../queue/filters.js";
import { later, localTime } from "../words.js";

const MINUTE_MS = 60_000, HOUR_MS = 60 * MINUTE_MS;
const format = (options) => new Intl.DateTimeFormat("en", { hourCycle: "h23", ...options });
const DAY = { month: "short", day: "numeric" }, CLOCK = { hour: "2-digit", minute: "2-digit" };

/**
 * Columns follow the reader's clock, so a day may have 23 or 25 hours. The gate therefore counts by
 * the hour or the minute, and the page adds these up.
 */
const COLUMNS = {
    minute: { interval: "1m", next: (date) => date.getTime() + MINUTE_MS, tick: format(CLOCK) },
    hour: { interval: "1h", next: (date) => date.getTime() + HOUR_MS, tick: format(CLOCK) },
    "6 hours": { interval: "1h", next: (date) => date.setHours(date.getHours() + 6) },
    day: { interval: "1h", next: (date) => date.setHours(24, 0, 0, 0), isDay: true },
};
const daysAgo = (days) => (now) => now.setHours(-24 * days, 0, 0, 0);
/** Each period ends with the current column. Every `step`-th column has a label. */
const PERIODS = {
    "1h": {
        name: "Last hour", per: "minute", step: 10,
        start: (now) => now.setSeconds(0, 0) - 59 * MINUTE_MS,
    },
    "24h": {
        name: "Last 24 hours", per: "hour", step: 4,
        start: (now) => now.setMinutes(0, 0, 0) - 23 * HOUR_MS,
    },
    "7d": { name: "Last 7 days", per: "6 hours", step: 4, start: daysAgo(6) },
    "30d": { name: "Last 30 days", per: "day", step: 5, start: daysAgo(29) },
    "90d": { name: "Last 90 days", per: "day", step: 15, start: daysAgo(89) },
};
const USUAL = "7d";

/** The period that an address names. Its `id` is null for the usual one. */
export function periodOf(query) {
    const id = Object.hasOwn(PERIODS, query.get("period")) ? query.get("period") : USUAL;
    return { ...PERIODS[id], id: id === USUAL ? null : id };
}

export function periodField({ id }) {
    const options = Object.entries(PERIODS).map(([value, { name }]) => [value, name]);
    return selectField(new URLSearchParams({ period: id ?? USUAL }), "period", "Period", options);
}

export function readStatistics({ start, per }, signal) {
    const since = new Date(start(new Date(later(0)))).toISOString();
    const query = { since, interval: COLUMNS[per].interval };
    return ask("GET", ["v1", "statistics"], { query, signal });
}

/** The notice for statistics that cover only a part of their period. */
export function coverage({ complete, covered_since: since, live_since: liveSince }) {
    return !complete && notice("warn", el("strong", null, "These figures cover a shorter period. "),
        since === liveSince ? "Older requests are archived" : "The audit log is too long to read at once",
        ", so they count only the requests since ",
        `${localTime(since)}.`);
}

/** The Audit page with these filters, for the period that the statistics cover. */
export function auditAddress({ covered_since: since }, filters) {
    return address("audit", { since, ...filters });
}

/** The columns that the statistics cover: `{since, until, title, tick, counts}`. */
export function columnsOf({ per, step }, { since, until, covered_since: covered, intervals }) {
    const { next, isDay, tick = format(DAY) } = COLUMNS[per];
    const title = format(isDay ? { weekday: "short", ...DAY } : { ...DAY, ...CLOCK });
    const columns = [], rest = intervals.toReversed();
    for (let from = Date.parse(since); from <= Date.parse(until);) {
        const to = next(new Date(from)), counts = {};
        while (rest.length > 0 && Date.parse(rest.at(-1).start) < to) {
            for (const [name, number] of Object.entries(rest.pop().decisions)) {
                counts[name] = (counts[name] ?? 0) + number;
            }
        }
        columns.push({
            since: new Date(Math.max(from, Date.parse(covered))).toISOString(),
            until: new Date(to).toISOString(),
            title: isDay ? title.format(from)
                : `${title.format(from)} to ${format(CLOCK).format(to)}`,
            tick: columns.length % step === 0 && tick.format(from),
            counts,
        });
        from = to;
    }
    return columns.filter((column) => column.until > covered);
}
