// Why a decision on many was refused: for each intent what has changed, by field where the queue knows it.

import { intentAddress } from "../address.js";
import { ask, sentence, skip } from "../api.js";
import { el, prose } from "../dom.js";
import { count, counted, mark } from "../words.js";
import { askQueue } from "./filters.js";
import { impactOf } from "./impact.js";
import { shortName } from "./request.js";

/** Changed intents that are read again and named. */
const NAMED_MAX = 10;

/** The notice for `changed` of the gate's answer; `members` are the intents as they were listed. */
export async function whatChanged(changed, members, signal) {
    const line = async (one) => el("li", null, el("a", { href: intentAddress(one.id) }, el("code", null, one.id)), " ",
        await explain(one, members.find(({ id }) => id === one.id), signal).catch(skip)
            ?? prose(sentence(one.message)));
    const lines = await Promise.all(changed.slice(0, NAMED_MAX).map(line));
    return el("div", { class: "notice warn", role: "alert" },
        el("p", null, el("strong", null, "Nothing was decided."), " ",
            counted(changed.length, "intent is", "intents are"), " now left out:"),
        el("ul", null, lines,
            changed.length > NAMED_MAX && el("li", null, `and ${count(changed.length - NAMED_MAX)} more`)));
}

/** Undefined where the gate's own message says it best. */
async function explain({ id, code }, old, signal) {
    if (code === "equal_intent_approved") return "repeats an intent that is already approved.";
    if (code === "rejected_before") return "is equal to an intent that was rejected.";
    const { phase } = await ask("GET", ["v1", "intents", id], { query: { view: "status" }, signal });
    if (phase !== "held") return ["is now ", mark(phase), "."];
    const filter = { search: id, limit: 1, waiting_for: null };
    const { intents: [now] } = await askQueue(["queue", "intents"], filter, signal);
    if (now?.id !== id || now.approval_digest === old.approval_digest) return undefined;
    const fields = Object.keys({ ...old.values, ...now.values });
    const value = ({ values }, field) => (Object.hasOwn(values, field) ? el("code", null, values[field]) : "nothing");
    const changes = fields.filter((field) => old.values[field] !== now.values[field]).map((field, at) =>
        [at > 0 && ", ", `${shortName(field, fields)} from `, value(old, field), " to ", value(now, field)]);
    if (changes.length > 0) return ["has changed: ", changes, "."];
    if (JSON.stringify(old.impact) === JSON.stringify(now.impact)) return "has changed: open it to see its records.";
    return ["has changed from ", impactOf(old.impact), "to ", impactOf(now.impact)];
}
