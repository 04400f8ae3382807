// One intent: why it is held, what it would change, what people decide.
//
// Invariant: what a person may be about to decide on is never replaced under their hands: if its
// digest changes, the page says so, and shows the new state on request.

import { Problem, ask } from "./api.js";
import { decision, putBack } from "./decisions.js";
import { isAsking } from "./dialog.js";
import { el, fill, notice, problem } from "./dom.js";
import { agentOf, asked, facing, reasons } from "./question.js";
import { countChanges, differences, readDiff, records } from "./records.js";
import { revised } from "./revise.js";
import { readOrder, running } from "./running.js";
import { readTrail, trail } from "./trail.js";
import { PHASES, counted, mark, when } from "./words.js";

const LOOK_EVERY_MS = 5_000;
/** While something is in progress that ends soon. */
const LOOK_SOON_MS = 1_000;
/** Attempts to read intent and diff in the same state. */
const READS_MAX = 5;

/** `#/intent/ID`. */
export async function intent({ root, rest, query, me, signal, say }) {
    const page = new Page({ root, id: rest[0] ?? "", me, signal, say });
    await page.show(await page.read(Number(query.get("from")) || 0));
    page.watch();
}

/** It cannot get enough approvals before it expires. */
function tooFew(few) {
    return few && notice("warn", el("p", null,
        `It needs ${counted(few.needed, "approval")}, and only ${few.possible} can be given now: `,
        "the submitter’s own never counts. An admin can register another reviewer."));
}

/** Agents retry what was held, and each approval would execute it again. */
function same(equal = []) {
    if (equal.length === 0) return null;
    const link = ({ id, phase }) => el("li", null, el("a", { href: `#/intent/${id}` }, id), `, ${phase}`);
    return notice("warn", el("p", null, "The agent asked for the same more than once:"),
        el("ul", { class: "plain" }, equal.map(link)));
}

class Page {
    constructor(parts) {
        Object.assign(this, parts, { shown: null, isOutdated: false });
    }

    /** Everything that is shown, in one consistent state. */
    async read(from) {
        const { id, signal } = this;
        for (let turn = 0; turn < READS_MAX; turn += 1) {
            const [found, diff] = await Promise.all([
                ask("GET", ["v1", "intents", id], { signal }), readDiff(id, from, signal),
            ]);
            if (found.approval_digest !== diff.approval_digest) continue;
            const { total } = diff;
            const [counts, later, order] = await Promise.all([
                countChanges(diff, total, signal), readTrail(id, found.audit_next, signal),
                readOrder(found, signal),
            ]);
            const events = found.auditTrail.concat(later);
            return { intent: found, diff, counts, total, from, events, order };
        }
        throw new Problem({ message: "It keeps changing.", next: "Try again in a moment." });
    }

    /** Draws it, with notices first. */
    show(shown, ...notices) {
        const { root, me } = this;
        const open = new Set(Array.from(root.querySelectorAll("details[open]"), (node) => node.id));
        const focused = root.contains(document.activeElement) && document.activeElement.id;
        Object.assign(this, { shown, isOutdated: false });
        const { intent: found, diff, total, from, events } = shown;
        const [, , meaning] = PHASES[found.phase] ?? [];
        fill(root,
            el("div", { class: "head" },
                el("h1", { tabindex: "-1" }, found.resource), mark(found.phase),
                el("code", null, found.id)),
            el("p", { class: "lead" },
                el("strong", null, agentOf(shown)), " asked ", when(found.created_at),
                `. It ${meaning ?? found.phase}.`,
                ["held", "allowed"].includes(found.phase) && [" It expires ", when(found.expires_at), "."]),
            el("div", { id: "notices" }, notices,
                found.phase === "held" && [same(found.equal_intents), tooFew(found.too_few_approvers)]),
            el("div", { class: "columns" },
                el("div", null, reasons(shown), revised(shown), total > 0 && records({
                    ...shown, from, changed: () => this.ask(),
                    turn: (to) => this.turn(to),
                })),
                el("aside", null, decision(shown, me, (work) => this.act(work)), running(shown, me),
                    facing(shown, me)),
                el("div", null, asked(shown), trail(found.id, events))));
        for (const id of open) document.getElementById(id)?.setAttribute("open", "");
        if (focused) document.getElementById(focused)?.focus();
        if (diff.state === "pending") this.say("The target is being read.");
    }

    /** Another page of records. */
    async turn(to) {
        const { id, signal } = this;
        const page = await readDiff(id, to, signal);
        this.shown.from = to;
        history.replaceState(null, "", `#/intent/${encodeURIComponent(id)}${to > 0 ? `?from=${to}` : ""}`);
        return page;
    }

    /** Runs an action of a person, and shows its result. */
    async act(work) {
        const { shown, signal } = this;
        try {
            const said = await work(shown);
            if (said === undefined) return;
            if (work === putBack) {
                location.hash = `#/intent/${encodeURIComponent(said)}`;
                return;
            }
            this.say(said);
            this.show(await this.read(shown.from), notice("good", said));
        } catch (error) {
            if (signal.aborted) return;
            await this.changed(error);
        }
    }

    /** Shows the current state, and what has changed. */
    async changed(error) {
        const { shown: old } = this;
        try {
            const now = await this.read(old.from);
            const list = differences(old, now);
            const what = list.length > 0 && el("div", { class: "notice warn", id: "changed" },
                el("p", null, "This is the current state. What has changed:"),
                el("ul", null, list.map((line) => el("li", null, line))));
            this.show(now, error && problem(error), what);
            document.getElementById("notices").scrollIntoView({ block: "center" });
        } catch (second) {
            if (!this.signal.aborted) fill(document.getElementById("notices"), problem(second));
        }
    }

    /** The intent has changed: nothing is decided before the new state is shown. */
    ask() {
        this.isOutdated = true;
        document.querySelectorAll("#decision button").forEach((button) => { button.disabled = true; });
        const show = el("button", { type: "button", onclick: () => this.changed() }, "Show the current state");
        fill(document.getElementById("notices"), el("div", { class: "notice warn", role: "alert" },
            el("p", null, "This intent has changed: what you see here can no longer ",
                "be decided on."),
            el("p", { class: "actions" }, show)));
    }

    /** Polls the trail for new entries as long as the page is shown. */
    async watch() {
        const { id, signal } = this;
        while (!signal.aborted) {
            const { intent: { phase }, diff, events } = this.shown;
            const isSoon = diff.state === "pending" || phase === "claimed" || phase === "allowed";
            await new Promise((go) => { setTimeout(go, isSoon ? LOOK_SOON_MS : LOOK_EVERY_MS); });
            if (signal.aborted || document.hidden || isAsking() || this.isOutdated) continue;
            try {
                const news = await readTrail(id, events.at(-1).sequence, signal);
                if (news.length > 0) await this.take();
            } catch {
                // The next poll may succeed; actions of people report errors.
            }
        }
    }

    /** Shows the new state, unless somebody may be about to decide on the old one. */
    async take() {
        const old = this.shown;
        const now = await this.read(old.from);
        if (this.signal.aborted || isAsking() || this.shown !== old) return;
        const wasOpen = old.intent.phase === "held" && old.diff.state !== "pending";
        const isSame = old.intent.approval_digest === now.intent.approval_digest;
        if (wasOpen && now.intent.phase === "held" && !isSame) return this.ask();
        this.show(now);
        if (old.intent.phase !== now.intent.phase) {
            const [name, , meaning] = PHASES[now.intent.phase];
            this.say(`Now ${name}: it ${meaning}.`);
        }
    }
}
