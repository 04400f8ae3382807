// Decisions over time: stacked columns, a legend that shows the figures of one column, and a table.
//
// Promise: whatever the pointer can read or open, the keyboard and a screen reader can too.

import { address } from "../address.js";
import { el, fill, table } from "../dom.js";
import { count } from "../words.js";
import { DECISIONS, segments, sum, swatch } from "./figures.js";

const GRID_LINES = 4;
/** A label that begins further right than this share of the axis would be cut. */
const LAST_TICK = 0.92;
const SHORT = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });

/** Duplicates are not intents, so only the audit log has them. */
const requestsOf = ({ since, until, counts }) => (counts.duplicates > sum(counts) / 2
    ? address("audit", { since, until, kind: "intent_submitted,duplicate_refused" })
    : address("intents", { since, until, group_by: "agent" }));

/** `columns` are those of a period, and `totals` their sums. */
export function decisionChart(columns, totals) {
    const names = Object.keys(DECISIONS).filter((name) => totals[name] > 0);
    const top = axisTop(Math.max(...columns.map(({ counts }) => sum(counts))));
    const stacks =
        columns.map(({ counts }) => el("span", { class: "stack" }, segments(counts, names, top)));
    const legend = el("p", { class: "legend" }), opener = el("p", { class: "opener" });
    const plot = el("div", {
        class: "plot", id: "plot", role: "slider", tabindex: "0", "aria-label": "Time in the chart",
        "aria-describedby": "plot-help", "aria-valuemin": "0", "aria-valuemax": columns.length - 1,
    }, stacks);
    const show = (at) => {
        const { title, counts } = columns[at] ?? { title: "Whole period", counts: totals };
        stacks.forEach((stack, index) => stack.classList.toggle("chosen", index === at));
        fill(legend, el("strong", null, title), names.toReversed().map((name) => [" ",
            el("span", { class: "part" }, swatch(name), `${DECISIONS[name]} `,
                el("b", null, count(counts[name] ?? 0)))]));
        // A finger only chooses a column, so it needs a link to open it.
        if (columns[at]) fill(opener, sum(counts) > 0 && el("a", { href: requestsOf(columns[at]) }, `Open ${title}`));
        plot.setAttribute("aria-valuenow", at ?? columns.length - 1);
        plot.setAttribute("aria-valuetext", legend.textContent);
    };
    show(null);
    listen(plot, columns, show);
    const levels = Array.from({ length: GRID_LINES + 1 }, (_, line) =>
        el("span", null, SHORT.format(top - line * top / GRID_LINES)));
    const ticks = columns.map(({ tick }, at) =>
        el("span", null, tick && at / columns.length < LAST_TICK && el("span", null, tick)));
    return [
        legend,
        el("div", { class: "chart" },
            el("div", { class: "levels", "aria-hidden": "true" }, levels), plot,
            el("div", { class: "ticks", "aria-hidden": "true" }, ticks)),
        opener,
        el("p", { id: "plot-help", hidden: true },
            "The arrow keys choose a time. Enter opens its requests."),
        el("details", null, el("summary", null, "View as a table"),
            asTable(columns, names.toReversed())),
    ];
}

/** The smallest round number that has room for a value, and whole numbers on its grid lines. */
function axisTop(highest) {
    for (let power = 1; ; power *= 10) {
        const steps = [1, 1.5, 2, 2.5, 3, 4, 5, 6, 8].map((step) => step * power)
            .filter(Number.isInteger);
        const step = steps.find((one) => one * GRID_LINES >= highest);
        if (step) return step * GRID_LINES;
    }
}

function listen(plot, columns, show) {
    const last = columns.length - 1;
    let at = null, isTouch = false;
    const choose = (index) => {
        at = index === null ? null : Math.max(0, Math.min(last, index));
        show(at);
    };
    const open = () => {
        if (at !== null && sum(columns[at].counts) > 0) location.hash = requestsOf(columns[at]);
    };
    const point = ({ clientX, pointerType }) => {
        const { left, width } = plot.getBoundingClientRect();
        isTouch = pointerType === "touch";
        choose(Math.floor((clientX - left) / width * columns.length));
    };
    const listeners = {
        pointerdown: point,
        pointermove: point,
        // A finger has no other way to read a column than to press it.
        click: () => isTouch || open(),
        pointerleave: () => isTouch || choose(null),
        focus: () => choose(at ?? last),
        blur: () => choose(null),
        keydown: (event) => {
            const from = at ?? last;
            const to = {
                ArrowLeft: from - 1, ArrowDown: from - 1, ArrowRight: from + 1, ArrowUp: from + 1,
                Home: 0, End: last,
            }[event.key];
            if (event.key === "Enter") open();
            if (to === undefined || event.altKey || event.metaKey) return;
            event.preventDefault();
            choose(to);
        },
    };
    Object.entries(listeners).forEach(([name, listener]) => plot.addEventListener(name, listener));
}

function asTable(columns, names) {
    const rows = columns.filter(({ counts }) => sum(counts) > 0).toReversed().map((column) => ({
        cells: [el("a", { href: requestsOf(column) }, column.title),
            ...names.map((name) => count(column.counts[name]))],
    }));
    return [table("Decisions over time", ["Time", ...names.map((name) => DECISIONS[name])], rows),
        el("p", { class: "fine" }, "Times without requests are left out.")];
}
