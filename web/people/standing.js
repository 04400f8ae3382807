// Standing approvals: later intents of one kind are approved in advance, within limits.

import { address, intentAddress } from "../address.js";
import { ask } from "../api.js";
import { askPerson } from "../dialog.js";
import { button, el, facts, fill, head, notice, table } from "../dom.js";
import { tell, tellProblem } from "../messages.js";
import { count, counted, decimal, when } from "../words.js";
import { proposeBounds } from "./bounds.js";
import { live, stateMark } from "./live.js";
import { untilField, untilShown, untilValue } from "./until.js";

const PATH = ["v1", "standing-approvals"];
const OPEN = ["pending", "active"];
const OUTDATED = "It covers nothing, because its rules or its destination have changed, or because it predates "
    + "the check of tables, programs and methods. Revoke it, and create another from a newer request.";

/** `#/standing`; `?like=int_1` asks for one like that held intent at once. */
export async function standing({ root, query, me, signal }) {
    const like = me.decides && query.get("like");
    const [{ node, act }, sample] = await Promise.all([
        live(PATH[1], signal, ({ standing_approvals: rows }, run) => draw(rows, me, run)),
        like && ask("GET", ["v1", "intents", like], { signal }),
    ]);
    const agent = sample && await ask("GET", ["v1", "agents", sample.sender_agent_id], { signal });
    if (signal.aborted) return;
    fill(root, head("Standing approvals"),
        el("p", { class: "quiet" }, "A standing approval allows similar requests without a review, within its limits. ",
            "To create one, open a request in the queue."),
        node);
    if (!sample) return;
    history.replaceState(null, "", "#/standing");
    act(() => create({ like, digest: sample.approval_digest, resource: sample.resource, agent: agent.name }, sample));
}

/** Asks for one like a held intent, from another view. */
export async function askStanding(about) {
    const sentence = await ask("GET", ["v1", "intents", about.like])
        .then((sample) => create(about, sample), (error) => void tellProblem(error));
    if (sentence) tell("good", sentence, " ", el("a", { href: "#/standing" }, "See standing approvals"));
}

async function create({ like, digest, resource, agent }, sample) {
    const proposals = proposeBounds(sample), amount = proposals.find(({ sum }) => sum);
    const unbounded = notice("warn", "Without a condition, these requests are approved ",
        el("strong", null, "whatever their values"), ".");
    const made = await askPerson({
        title: "Create a standing approval", action: "Create standing approval",
        about: el("p", null, "Future requests from ", el("strong", null, agent), " to ", el("strong", null, resource),
            " that are similar to ",
            sample.title ? ["“", el("span", { "data-sent": true }, sample.title), "”"] : "this one",
            " will be approved without a review. They must have the same fields, and the same tables, programs ",
            "or methods. Requests that are already waiting still need a decision."),
        fields: [
            conditionFields(proposals), unbounded,
            el("div", { class: "entries" },
                numberField("intents", "Maximum number of requests", { required: true, value: 20 }),
                numberField("records", "Maximum number of records", { placeholder: "No limit" }),
                amount && numberField("total", ["Maximum total of ", el("code", null, amount.name)],
                    { placeholder: "No limit", min: 0, step: "any", inputmode: "decimal" }),
                untilField(1)),
        ],
        reason: "Reason, for the audit log (optional)",
        changed: (form) => {
            unbounded.hidden = conditionOf(proposals, Object.fromEntries(new FormData(form))) !== undefined;
        },
        send: (values, once) => ask("POST", PATH, {
            once, body: {
                like, digest, reason: values.reason, until: untilValue(values.until),
                max_intents: Number(values.intents), max_records: values.records && Number(values.records),
                where: conditionOf(proposals, values), total: values.total && { sum: amount.sum, max: values.total },
            },
        }),
    });
    return made && standsAs(made);
}

/** The controls for the limits on the rest of a sample's run, and `limits(values)` as the API takes them. */
export function runLimits(sample) {
    const exceededSum = sample.budgets?.find(({ exceeded, sum }) => exceeded && sum && sum !== "count")?.sum;
    const isMoney = exceededSum !== undefined;
    // Only the declared amount is known to be in major units.
    const unit = (exceededSum ?? "amount") === "amount" && sample.view?.amount?.currency || "as sent";
    const sums = new Map(proposeBounds(sample).filter((one) => one.sum).map(({ sum, name }) => [sum, name]));
    if (isMoney && !sums.has(exceededSum)) sums.set(exceededSum, "What the exceeded budget adds up");
    const menu = el("select", { id: "sum", name: "sum" },
        Array.from(sums, ([value, name]) => el("option", { value, selected: value === exceededSum }, name)));
    const fields = el("div", { class: "entries" },
        numberField("records", "Maximum number of further records", { required: true }),
        sums.size > 0 && [
            numberField("total", ["Maximum further amount ", el("span", { class: "quiet" }, `(${unit})`)],
                { required: isMoney, placeholder: !isMoney && "No limit", min: 0, step: "any", inputmode: "decimal" }),
            el("div", { class: "entry" }, el("label", { for: "sum" }, "Field that is added up"), menu),
        ],
        untilField(1));
    // Each request counts as at least one record.
    const limits = (values) => ({
        max_intents: Number(values.records), max_records: Number(values.records), until: untilValue(values.until),
        total: values.total && { sum: values.sum, max: values.total },
    });
    return { fields, limits };
}

function numberField(name, title, more) {
    // The page behind the dialog has an element `records`.
    const id = `limit-${name}`;
    return el("div", { class: "entry" }, el("label", { for: id }, title),
        el("input", { id, name, type: "number", min: 1, step: 1, inputmode: "numeric", ...more }));
}

function conditionFields(proposals) {
    const choice = ({ label, isOptional }, at) => el("label", { class: "choose" },
        el("input", { type: "checkbox", name: `bound${at}`, checked: !isOptional }),
        el("span", { "data-sent": true }, label));
    return el("fieldset", null, el("legend", null, "Approve only if"), proposals.map(choice),
        el("details", null, el("summary", null, "Add a condition of your own"),
            el("label", { for: "where" }, "Custom condition ", el("span", { class: "quiet" }, "(CEL)")),
            el("textarea", {
                id: "where", name: "where", rows: 1, spellcheck: "false", placeholder: "record.amount <= 500",
            })));
}

/** The chosen proposals and the custom condition as one expression; undefined if there are none. */
function conditionOf(proposals, values) {
    const chosen = proposals.filter((_, at) => values[`bound${at}`]).map(({ condition }) => condition);
    const own = values.where?.trim();
    // The line break ends a comment, which would otherwise take the parenthesis.
    if (own) chosen.push(chosen.length === 0 ? own : `(${own}${own.includes("//") ? "\n" : ""})`);
    return chosen.join(" && ") || undefined;
}

function standsAs({ state, max_intents: most, required_approvals: needed, approved_by: given }) {
    if (state === "active") return `The standing approval is active, for up to ${counted(most, "request")}.`;
    const missing = Math.max(1, needed - given.length);
    return `Your approval counts; the standing approval needs ${counted(missing, "more approval")}.`;
}

function draw(rows, me, act) {
    const open = rows.filter(({ state }) => OPEN.includes(state));
    const ended = rows.filter(({ state }) => !OPEN.includes(state));
    const cells = (row) => ({ cells: [
        [el("strong", { class: "clamp" }, row.resource),
            row.run && el("span", { class: "clamp", "data-sent": true }, ` in run ${row.run}`)],
        stateMark(row.state),
        el("span", { class: "clamp" }, row.agent_name), used(row), el("span", { class: "clamp" }, approvers(row)),
        when(row.created_at),
    ] });
    return [
        open.length === 0 ? el("p", { class: "none" }, "No standing approval is active.")
            : el("div", { class: "cards" }, open.map((row) => card(row, me, act))),
        ended.length > 0 && el("section", null, el("h2", null, "Ended"),
            table("Ended", ["Resource", "State", "Agent", "Used", "Approved by", "Created"], ended.map(cells))),
    ];
}

function card(row, me, act) {
    const action = (verb, title, work, tone) =>
        button(title, () => act(() => work(row)), { id: `${verb}-${row.id}`, class: tone, "data-decides": true });
    return el("article", { class: "sheet" },
        el("h2", null, row.resource, " ", stateMark(row.outdated ? "outdated" : row.state)),
        row.outdated && el("p", { class: "notice warn" }, OUTDATED),
        row.reason && el("p", null, row.reason), terms(row),
        me.decides && el("p", { class: "actions" },
            row.may_approve && !row.outdated && action("approve", "Approve …", approve, "act"),
            action("revoke", "Revoke …", revoke, "bad")));
}

export function terms(row) {
    const { like, run, agent_id: agent, required_approvals: needed, approved_by: given } = row;
    return facts([
        ["Agent", row.agent_name ?? agent],
        ["Only in run", run && el("a", { href: address("intents", { agent, run }), "data-sent": true }, run)],
        ["Budgets", run && "This run may exceed those that held the original request"],
        ["Similar to", el("a", { href: intentAddress(like) }, "The original request")],
        ...(row.currency ? [["Currency", `Only ${row.currency}`]] : []),
        ["Only if", row.where ? el("code", { "data-sent": true }, row.where) : "No condition: any values are approved"],
        ["Total", row.total && [`${decimal(row.total.used)} of ${decimal(row.total.max)}, counting `,
            el("code", { "data-sent": true }, row.total.sum)]],
        ["Held by", row.rules.map((rule, at) => [at > 0 && ", ", el("code", null, rule)])],
        ["Used", used(row)],
        ["Ends", untilShown(row.until)],
        ["Approved by", [approvers(row), needed > 1 && ` (${given.length} of ${needed})`]],
    ]);
}

function used(row) {
    const intents = `${count(row.used_intents)} of ${counted(row.max_intents, "request")}`;
    if (row.max_records === null) return intents;
    return `${intents}, ${count(row.used_records)} of ${counted(row.max_records, "record")}`;
}

function approvers({ approved_by: given }) {
    return given.map(({ name, agent_id: id }) => name ?? id).join(", ");
}

async function approve(row) {
    const sample = row.run && await ask("GET", ["v1", "intents", row.like]).catch((error) => void tellProblem(error));
    if (row.run && !sample) return undefined;
    // The request at which the run has stopped is approved with it, so the person has to see that request.
    if (sample?.phase === "held" && sample.is_run_coverable) {
        location.hash = `${intentAddress(row.like)}?standing=${encodeURIComponent(row.id)}`;
        return undefined;
    }
    const answer = await askPerson({
        title: "Approve this standing approval?", action: "Approve",
        about: [el("p", null, "Similar requests to ", el("strong", null, row.resource),
            " will be approved in your name without a review, within these limits."), terms(row)],
        send: (_, once) => ask("POST", [...PATH, row.id, "approve"], { body: {}, once }),
    });
    return answer && standsAs(answer);
}

async function revoke(row) {
    const answer = await askPerson({
        title: "Revoke this standing approval?", action: "Revoke", tone: "bad",
        about: el("p", null, "Similar requests to ", el("strong", null, row.resource),
            " will need a review again. Requests that it has already approved stay approved."),
        reason: "Reason, for the audit log (optional)",
        send: ({ reason }, once) => ask("POST", [...PATH, row.id, "revoke"], { body: { reason }, once }),
    });
    return answer && "The standing approval is revoked.";
}
