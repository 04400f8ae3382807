// The policies: the rules of one version, each with what it did and what people then decided.
//
// Promise: a link from a reason shows the rule in the version that gave the reason.

import { address } from "../address.js";
import { ask } from "../api.js";
import { el, fill, head, notice, problem, refill } from "../dom.js";
import { count, counted, localTime } from "../words.js";
import { examples, percent, ruleName, statisticsAddress, sum } from "./figures.js";
import { fileView, history, tabs } from "./history.js";
import { auditAddress, coverage, periodField, periodOf, readStatistics } from "./period.js";
import { STOPS, decidedByPeople, isRoutine, passedUnchanged, ruleTable } from "./rules.js";
import { unmatchedPanel } from "./unmatched.js";

/** How long the rules wait for their figures before they are shown without them. */
const FIGURES_WAIT_MS = 700;
const ROUTINE_SHOWN = 5;
const KINDS =
    { gate: "Gate", resource: "Resource", default: "Default policy", policy: "Named policy" };

/** `#/policies?period=30d&version=3&file=gates.yaml&line=12`, or `#/policies/history`. */
export function policies(parts) {
    return parts.rest[0] === "history" ? history(parts) : showRules(parts);
}

async function showRules({ root, query, signal }) {
    const period = periodOf(query);
    const counting = readStatistics(period, signal)
        .then((found) => ({ found }), (error) => ({ error }));
    const set = await ask("GET", ["v1", "policy-rules"],
        { query: { version: query.get("version") }, signal });
    const unmatched = unmatchedPanel(set.version, signal);
    const early = await Promise.race([counting,
        new Promise((done) => { setTimeout(done, FIGURES_WAIT_MS); })]);
    if (signal.aborted) return;
    const node = el("div", { class: "policies" });
    const draw = ({ found, error } = {}) => refill(node, error && problem(error),
        new RulesView({ set, found, period, query, isCounting: !found && !error }).draw(unmatched));
    draw(early);
    fill(root, head("Policies", periodField(period)), tabs("rules"), node,
        files(set, query, signal));
    if (early) return;
    counting.then((late) => {
        if (signal.aborted) return;
        draw(late);
        node.querySelector(".linked-to:focus")?.scrollIntoView({ block: "center" });
    });
}

class RulesView {
    constructor({ set, found, period, query, isCounting }) {
        Object.assign(this, { set, found, period, isCounting });
        this.counts = new Map(found?.rules.map((one) => [one.rule.id, one]));
        const place = (one) =>
            one.file === query.get("file") && String(one.line) === query.get("line");
        const all = [...set.gates.flatMap(({ rules }) => rules),
            ...found?.rules.map(({ rule }) => rule) ?? []];
        const onLine = set.gates.flatMap(({ rules }) => rules).filter(place);
        const named = (rule) => rule.id === query.get("rule");
        const isIt = (rule) =>
            rule.key === query.get("key") && rule.gate === (query.get("gate") ?? rule.gate);
        this.linked = (all.find(named) ?? onLine.find(isIt) ?? onLine[0])?.id;
        // The reason of an environment names a line of its gate that starts no rule.
        const above = ({ file, line }) =>
            file === query.get("file") && line <= Number(query.get("line"));
        this.linkedGate = this.linked ? undefined : set.gates.findLast(above);
    }

    draw(unmatched) {
        const { set, found } = this;
        const listed = new Set(set.gates.flatMap(({ rules }) => rules.map(({ id }) => id)));
        const others = found?.rules.filter(({ rule }) => !listed.has(rule.id)) ?? [];
        const isBuiltIn = ({ rule }) => rule.gate === null;
        const [shadow, enforced] =
            [true, false].map((is) => set.gates.filter((gate) => gate.shadow === is));
        const isActive = set.version === set.active_version;
        return [
            this.#lead(), found && coverage(found), unmatched, this.#routine(),
            set.gates.length === 0
                && el("p", { class: "none" }, "There are no rules, so every request is held. ",
                "An admin adds rules with ", el("code", null, "qgate policy apply"), "."),
            enforced.map((gate) => this.#gate(gate)),
            shadow.length > 0 && el("section", { "aria-labelledby": "shadow" },
                el("h2", { id: "shadow" }, "Shadow mode"), this.#shadowSummary(),
                shadow.map((gate) => this.#gate(gate))),
            this.#unlisted("built-in", "Built-in rules", "These apply whatever the policies say.",
                others.filter(isBuiltIn)),
            this.#unlisted("other-rules",
                isActive ? "Other rules of this period" : "Rules of other versions",
                "A rule counts as a new one when its settings or the name of its gate change.",
                others.filter((one) => !isBuiltIn(one))),
        ];
    }

    #lead() {
        const { set: { version, active_version: active }, found, period, isCounting } = this;
        const isEarlier = version !== active, isCut = found?.rules_total > found?.rules.length;
        return [
            isEarlier && notice("warn",
                el("strong", null, `This is version ${version}, which is no longer in force. `),
                el("a", { href: address("policies", { period: period.id }) },
                    `Show version ${active}`)),
            el("p", { class: "quiet", role: "status" },
                !isEarlier && version > 0 && `Version ${version} is in force. `,
                isCounting && "Counting what each rule did …",
                found && `The figures count requests since ${localTime(found.covered_since)}, `
                    + "in every version that has the rule.",
                isCut && ` Only the top ${count(found.rules.length)} rules have figures.`),
        ];
    }

    /** The rules in force whose holds people nearly always approve. */
    #routine() {
        const { set, found, period } = this;
        const all = (found?.rules ?? []).filter(isRoutine)
            .filter(({ active, rule }) => active && rule.file);
        if (all.length === 0 || set.version !== set.active_version) return null;
        const item = (one) => el("li", null,
            el("a", { href: statisticsAddress(one, period), class: "one-line" },
                ruleName(one.rule)),
            el("p", { class: "fine" }, one.reviews.confirmed ? "People approved or confirmed " : "People approved ",
                percent(passedUnchanged(one), decidedByPeople(one)),
                ` of ${counted(decidedByPeople(one), "intent")} unchanged. `,
                "It was the only reason for ",
                `${count(one.held_alone)} of its ${counted(one.held, "hold")}.`));
        return el("section", { class: "panel routine", "aria-labelledby": "routine" },
            el("h2", { id: "routine" },
                `${counted(all.length, "rule is", "rules are")} almost always approved`),
            el("p", { class: "quiet" },
                "Consider a narrower rule or a standing approval, to save reviewers’ time."),
            el("ul", { class: "plain" }, all.slice(0, ROUTINE_SHOWN).map(item)));
    }

    #gate(gate) {
        const { kind, name, shadow, resource, trigger, rules } = gate;
        const at = this.set.gates.indexOf(gate);
        const id = `gate-${at}`, level = shadow ? "h3" : "h2";
        const code = (text) => el("code", null, text);
        const isLinked = gate === this.linkedGate;
        const heading = el("div", { class: "head" },
            el(level, { "data-sent": true }, kind === "default" ? KINDS.default : name),
            shadow && el("span", { class: "mark" }, "Not enforced"),
            el("p", { class: "fine" },
                kind === "default" ? "Covers what nothing else covers" : KINDS[kind],
                kind === "gate" && [" for ", code(resource)], trigger && [" on ", code(trigger)]));
        const classes = `panel gate${isLinked ? " linked-to" : ""}`;
        return el("section", { class: classes, id, tabindex: isLinked && "-1" }, heading,
            rules.length === 0 ? el("p", { class: "nothing" }, "It has no rules.")
                : ruleTable(`Rules of ${name}`, rules, { ...this, isShadow: shadow }));
    }

    #shadowSummary() {
        if (!this.found) return null;
        const { shadow } = this.found, all = sum(shadow, STOPS);
        const href = auditAddress(this.found, { kind: "shadow_objected" });
        return el("p", { class: "quiet" }, "These gates are evaluated, but they stop nothing. ",
            all === 0 ? "They would not have stopped any request in this period."
                : ["They would have stopped ", el("a", { href }, counted(all, "intent")),
                    `, of which the enforced rules allowed ${count(shadow.allowed)}. `,
                    examples(shadow.examples)]);
    }

    #unlisted(id, title, about, all) {
        return all.length > 0 && el("section", { "aria-labelledby": id },
            el("h2", { id }, title), el("p", { class: "quiet" }, about),
            el("div", { class: "panel gate" },
                ruleTable(title, all.map(({ rule }) => rule), { ...this, isUnlisted: true })));
    }
}

function files({ version, documents }, query, signal) {
    const view = ({ id, file }) =>
        fileView({ id, file, version }, file === query.get("file") && Number(query.get("line")),
            signal);
    return documents.length > 0
        && el("section", { class: "policy-files", "aria-labelledby": "files" },
        el("h2", { id: "files" }, `Files of version ${version}`), documents.map(view));
}
