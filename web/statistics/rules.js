// A table of rules, with what each did in a period.

import { el, table } from "../dom.js";
import { count } from "../words.js";
import {
    REVIEWS, bar, breakdown, examples, percent, ruleName, ruleSource, statisticsAddress, sum,
} from "./figures.js";
import { auditAddress } from "./period.js";

/** A rule is marked once people have decided this many of its holds, and approved this share. */
const ROUTINE_DECISIONS_MIN = 20, ROUTINE_SHARE = 0.95;
export const STOPS = ["held", "blocked", "duplicates"];

export function decidedByPeople({ reviews }) {
    return passedUnchanged({ reviews }) + reviews.revised + reviews.rejected;
}

/** The holds that a reviewer approved as they were, or that the agent's owner confirmed. */
export function passedUnchanged({ reviews }) {
    return reviews.approved + (reviews.confirmed ?? 0);
}

/** Whether people nearly always approve what a rule holds, without changing it. */
export function isRoutine(counts) {
    const decided = decidedByPeople(counts);
    return decided >= ROUTINE_DECISIONS_MIN && passedUnchanged(counts) >= ROUTINE_SHARE * decided;
}

/** `view` has the statistics as `found`, their `counts` by rule, and the `linked` rule's id. */
export function ruleTable(label, rules, view) {
    const { isShadow, linked } = view;
    const columns = isShadow ? ["Would hold", "Would block", "Newly stopped"]
        : ["Held", "Blocked", "Approved unchanged"];
    const node = table(label, ["Rule", ...columns], rules.map((rule) => {
        const counts = view.counts.get(rule.id);
        // A list that was cut does not say that its missing rules did nothing.
        const isKnown =
            counts || (rule.can_stop && view.found?.rules.length === view.found?.rules_total);
        const figures = !view.found || !isKnown ? [null, null, null]
            : isShadow ? shadowCells(counts?.shadow) : enforcedCells(rule, counts, view.found);
        const sharesLine = rule.file && rules.some((other) =>
            other !== rule && other.file === rule.file && other.line === rule.line);
        return {
            id: `rule-${rule.id}`, tone: rule.id === linked && "linked-to",
            cells: [aboutRule(rule, counts, { ...view, sharesLine }), ...figures],
        };
    }));
    node.querySelector(".linked-to")?.setAttribute("tabindex", "-1");
    return node;
}

function aboutRule(rule, counts, { isShadow, isUnlisted, period, linked, set, sharesLine }) {
    // The notice about an earlier version may be far above the rule.
    const isActive = set.version === set.active_version;
    const mark = isActive ? "Linked rule" : "Linked rule, earlier version";
    const place = rule.file && el("code", null, `${rule.file}:${rule.line}`);
    const inShadow = counts && !isShadow && sum(counts.shadow, STOPS);
    const notes = [
        isUnlisted && rule.gate && el("bdi", null, rule.gate),
        isUnlisted && place
            ? el("a", { href: statisticsAddress(counts, period) }, place,
                ` in version ${counts.policy_version}`)
            : !rule.source && place,
        sharesLine && el("code", null, rule.key),
        rule.environment && ["only in ", el("bdi", null, rule.environment)],
        inShadow > 0 && `would have stopped ${count(inShadow)} in shadow mode`,
        counts && examples(isShadow ? counts.shadow.examples : counts.examples),
    ];
    const name = !rule.source ? ruleName(rule) : el("details", { open: rule.id === linked },
        el("summary", null, ruleName(rule)), el("p", { class: "fine" }, place),
        el("pre", null, ruleSource(rule)));
    return el("div", { class: "rule" }, name,
        el("p", { class: "fine" },
            rule.id === linked && [el("span", { class: "mark linked-mark" }, mark), " "],
            notes.filter(Boolean).map((note, at) => [at > 0 && " · ", note])));
}

const figure = (number, ...notes) => el("div", null,
    el("b", { class: number === 0 && "quiet" }, count(number)),
    notes.filter(Boolean).map((note) => el("p", { class: "fine" }, note)));

function enforcedCells(rule, counts, found) {
    const { held = 0, held_alone: alone, standing = 0, blocked = 0, duplicates = 0 } = counts ?? {};
    const refusals = auditAddress(found, { kind: "duplicate_refused", gate: rule.gate });
    return [
        figure(held, held > alone && `${count(held - alone)} also by other rules`,
            standing > 0 && `${count(standing)} more passed by standing approval`),
        figure(blocked + duplicates,
            duplicates > 0 && el("a", { href: refusals },
                duplicates === 1 ? "as a duplicate" : "as duplicates")),
        held > 0 ? approvals(counts) : null,
    ];
}

function approvals(counts) {
    const decided = decidedByPeople(counts), { reviews } = counts;
    return el("div", { class: "approvals" },
        el("p", null, decided === 0 ? el("span", { class: "quiet" }, "None decided")
            : [el("b", null, percent(passedUnchanged(counts), decided)),
                el("span", { class: "fine" }, ` of ${count(decided)} decided `)],
        isRoutine(counts) && el("span", { class: "mark warn" }, "Almost always approved")),
        bar(reviews, counts.held, Object.keys(REVIEWS)),
        el("p", { class: "fine parts" }, breakdown(reviews, REVIEWS)));
}

function shadowCells({ held = 0, blocked = 0, duplicates = 0, allowed = 0 } = {}) {
    return [
        figure(held),
        figure(blocked + duplicates, duplicates > 0 && `${count(duplicates)} as duplicates`),
        figure(allowed, allowed > 0 && "allowed now, without a review"),
    ];
}
