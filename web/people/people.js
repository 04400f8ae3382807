// The People page: people, their delegations, and the groups that approval rules name.

import { ask, skip } from "../api.js";
import { askPerson } from "../dialog.js";
import { button, el, fill, head, table } from "../dom.js";
import { tell, tellProblem } from "../messages.js";
import { localTime, when } from "../words.js";
import { isOpen } from "./arranged.js";
import { drawPeople } from "./directory.js";
import { live, stateMark } from "./live.js";
import { untilField, untilValue } from "./until.js";

/** Pages of a thousand principals that are searched for reviewers. */
const PAGES_MAX = 20;

/** `#/people`. */
export async function people({ root, me, signal }) {
    const [directory, delegations, groups] = await Promise.all([
        live("people", signal, (found, act) => drawPeople(found, me, act)),
        live("delegations", signal, (found, act) => drawDelegations(found.delegations, me, act)),
        live("groups", signal, (found) => drawGroups(found.groups)),
    ]);
    if (signal.aborted) return;
    const begin = () => delegations.act(() => delegate(me, signal));
    fill(root, head("People", me.decides && button("Delegate …", begin, { "data-decides": true })),
        directory.node, delegations.node, groups.node);
}

const clamped = (text) => el("span", { class: "clamp" }, text);
const codes = (list) => el("span", { class: "wraps" },
    list.map((text, at) => [at > 0 && ", ", el("code", null, text)]));

function drawDelegations(rows, me, act) {
    const mayEnd = (row) => isOpen(row) && (row.from_id === me.id || me.role === "admin");
    const cells = (row) => ({ cells: [
        [el("strong", { class: "clamp" }, row.from_name),
            row.arranged_by && el("span", { class: "clamp fine" }, `Arranged by ${row.arranged_by.name}`)],
        clamped(row.to_name), codes(row.resources),
        [stateMark(row.state), " ", row.state === "pending" && `until ${localTime(row.starts_at)} `,
            mayEnd(row) && button("Revoke …", () => act(() => revoke(row)),
                { id: row.id, class: "link", "data-decides": true })],
        row.state === "revoked" ? null : when(row.until), row.reason && clamped(row.reason),
    ] });
    const openFirst = rows.toSorted((one, other) => isOpen(other) - isOpen(one));
    return [
        el("h2", null, "Delegations"),
        el("p", { class: "quiet" }, "A delegate can approve on someone’s behalf, within that person’s permissions."),
        rows.length === 0 ? el("p", { class: "none" }, "There are no delegations.")
            : table("Delegations", ["From", "To", "Resources", "State", "Ends", "Reason"], openFirst.map(cells)),
    ];
}

function drawGroups(rows) {
    const names = (members) => {
        const byId = new Map(members.map((one) => [one.agent_id, one.name ?? "Unknown"]));
        return byId.size > 0 ? el("span", { class: "wraps" }, [...byId.values()].join(", ")) : null;
    };
    const cells = ({ name, members, claims, members_by_claim: claimed }) => ({ cells: [
        el("strong", { class: "clamp" }, name), names([...members, ...claimed]),
        claims.length > 0 ? codes(claims) : null,
    ] });
    return [
        el("h2", null, "Groups"),
        el("p", { class: "quiet" }, "Policies ask for approvals by group. An admin changes groups with ",
            el("code", null, "qgate group"), "."),
        rows.length === 0 ? el("p", { class: "none" }, "There are no groups.")
            : table("Groups", ["Group", "Members", "Identity provider groups"], rows.map(cells)),
    ];
}

/** Everybody else who may decide. */
async function reviewers(me, signal) {
    const found = [];
    let after = null, pages = 0;
    do {
        const page = await ask("GET", ["v1", "agents"], { query: { after }, signal });
        found.push(...page.agents.filter(({ id, role, status }) =>
            id !== me.id && status === "active" && ["reviewer", "admin"].includes(role)));
        after = page.next;
        pages += 1;
    } while (after !== null && pages < PAGES_MAX);
    return found.sort((one, other) => one.name.localeCompare(other.name));
}

async function delegate(me, signal) {
    const others = await reviewers(me, signal).catch((error) => {
        skip(error);
        if (!signal.aborted && !error.isOffline) tellProblem(error);
    });
    if (others === undefined) return undefined;
    if (others.length === 0) return tell("warn", "There is no other reviewer: `qgate person add` adds one.");
    const option = ({ id, name, owner }) =>
        el("option", { value: id }, name, owner && owner !== name && ` (${owner})`);
    const made = await askPerson({
        title: "Delegate your approvals?", action: "Delegate", reason: "Reason, for the audit log (optional)",
        about: el("p", null, "They approve in your name until the time you set. The audit trail names you both."),
        fields: [
            el("div", { class: "entry" }, el("label", { for: "to" }, "To"),
                el("select", { id: "to", name: "to", required: true },
                    el("option", { value: "" }, "Choose a reviewer"), others.map(option))),
            el("div", { class: "entry" }, el("label", { for: "resources" }, "Resources or patterns, comma-separated"),
                el("input", {
                    id: "resources", name: "resources", required: true, placeholder: "crm.*, email.batch",
                    spellcheck: "false", autocapitalize: "none",
                })),
            untilField(7),
        ],
        send: ({ to, resources = "", until, reason }, once) => ask("POST", ["v1", "delegations"], {
            once, body: {
                to, reason, until: untilValue(until),
                resources: resources.split(",").map((one) => one.trim()).filter(Boolean),
            },
        }),
    });
    return made && `${made.to_name} may approve in your name until ${localTime(made.until)}.`;
}

async function revoke(row) {
    const answer = await askPerson({
        title: "Revoke this delegation?", action: "Revoke", tone: "bad",
        about: el("p", null, el("strong", null, row.to_name), " can no longer approve in the name of ",
            el("strong", null, row.from_name), "."),
        send: (_, once) => ask("POST", ["v1", "delegations", row.id, "revoke"], { body: {}, once }),
    });
    return answer && "The delegation is revoked.";
}
