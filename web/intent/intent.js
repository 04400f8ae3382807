// One intent: what its agent sent, why it is held, what it would change, and what people decide.
//
// Invariant: what a person may be about to decide on is never replaced under their hands: if its
// digest changes, the page says so, and shows the new state on request.

import { Problem, ask } from "../api.js";
import { isAsking } from "../dialog.js";
import { el, fill, head, notice, problem, prose } from "../dom.js";
import { rollbackResult } from "../undo/rollback.js";
import { StartedUndo } from "../undo/started.js";
import { PHASES, UNDO_RESOURCE, mark } from "../words.js";
import { afterApproval } from "./afterwards.js";
import { concerns } from "./concerns.js";
import { approve, approveRun, decision, isFinal, putBack, putBackAgain } from "./decisions.js";
import { whatChanged } from "./differences.js";
import { budgetsUsed, context, lookups } from "./grounds.js";
import { batchOf } from "./payload.js";
import { asked, askedBelow, facing, folded, heading, reasons, shadow } from "./question.js";
import { readDiff, readRecords, recordList, records } from "./records.js";
import { revised } from "./revise.js";
import { readOrder, running } from "./running.js";
import { statement } from "./statement.js";
import { drifted, isOpen, judgedAgain, readPendingRuns, readRollbacks, readStanding, story } from "./story.js";
import { missing } from "./summary.js";
import { readTrail, trail } from "./trail.js";

const LOOK_EVERY_MS = 5_000;
/** While something is in progress that ends soon. */
const LOOK_SOON_MS = 1_000;
/** Attempts to read intent and diff in the same state. */
const READS_MAX = 5;
/** In place of the gate's own messages, which name digests that tell people nothing. */
const REFUSALS = new Map([
    ["approval_digest_mismatch", "Nothing was decided: it changed while you looked."],
    ["policy_changed", "Nothing was decided: the gate judged it again, and the result is not the one that you saw."],
]);

/** The payload of an undo is its plan, so the records that the gate derives from it mean nothing. */
const NO_DIFF = { state: "claimed", counts: null, total: 0, next: null, summary: { records: 0, missing_records: 0 } };

/**
 * `#/intent/ID`; `?from=50` begins after that many records, and `?standing=ID` asks to approve the rest of its run.
 */
export async function intent({ root, rest, query, me, signal, say, tell, decided }) {
    const view = { from: Math.max(0, Math.trunc(Number(query.get("from"))) || 0) };
    const page = new Page({ root, id: rest[0] ?? "", me, signal, say, tell, decided, view });
    try {
        const shown = await page.read();
        if (signal.aborted) return;
        page.show(shown);
        page.watch();
        const pending = shown.pendingRuns.find(({ id, may_approve: may }) => may && id === query.get("standing"));
        if (pending) page.act(approveRun, pending);
    } catch (error) {
        if (error.code !== "intent_restricted" || signal.aborted) throw error;
        fill(root, head("Restricted intent"), el("p", { class: "none" }, prose(error.message)),
            el("p", null, el("a", { href: "#/queue" }, "Back to the queue")));
    }
}

/** What a held intent waits for, unless that is an approval or a preview that has not failed. */
function obstacle({ waiting_for: { kind, cause, message } }) {
    return kind !== "people" && cause !== "preview" && notice("warn", el("p", { id: "waiting-for" }, message));
}

/** Agents retry what was held, and each approval would execute it again. */
function same(equal = []) {
    if (equal.length === 0) return null;
    const link = ({ id, phase }) => el("li", null, el("a", { href: `#/intent/${id}` }, id), " ", mark(phase));
    return notice("warn", el("p", null, "The agent sent the same request more than once:"),
        el("ul", { class: "plain" }, equal.map(link)));
}

class Page {
    constructor(parts) {
        // `settled` is the last state that was shown with the target read.
        Object.assign(this, parts, { shown: null, settled: null, notices: [], isOutdated: false });
    }

    /** Everything that is shown, in one consistent state. */
    async read() {
        const { id, me, signal } = this;
        for (let turn = 0; turn < READS_MAX; turn += 1) {
            const [found, diff] = await Promise.all([
                ask("GET", ["v1", "intents", id], { signal }), this.undo ? NO_DIFF : readDiff(id, signal),
            ]);
            const undo = found.resource === UNDO_RESOURCE && me.reads ? await this.readUndo() : undefined;
            if (!undo && found.approval_digest !== diff.approval_digest) continue;
            found.reasons.forEach((reason, at) => { reason.sentence = found.reason_sentences?.[at]; });
            const events = found.auditTrail.concat(await readTrail(id, found.audit_next, signal));
            const [order, rollbacks, standing, pendingRuns] = await Promise.all([
                readOrder(found, signal), readRollbacks(events, signal), readStanding(found, me, signal),
                readPendingRuns(found, me, signal),
            ]);
            return {
                intent: found, diff: undo ? NO_DIFF : diff, events, order, rollbacks, standing, pendingRuns, undo,
            };
        }
        throw new Problem({ message: "It keeps changing.", next: "Try again in a moment." });
    }

    /** Undefined if the intent only has the resource of an undo. */
    async readUndo() {
        const undo = this.undo ?? new StartedUndo(this.id, this.me, this.signal);
        try {
            await undo.update();
            this.undo = undo;
        } catch (error) {
            if (error.status !== 404) throw error;
        }
        return this.undo;
    }

    /** Draws it. Its notices stay until there are others, or until it has another phase. */
    show(shown, notices) {
        const { root, me, view, signal } = this;
        const open = new Set(Array.from(root.querySelectorAll("details[open]"), (node) => node.id));
        const focused = root.contains(document.activeElement) && document.activeElement.id;
        const { intent: found, diff, events, undo } = shown;
        this.notices = notices ?? (found.phase === this.shown?.intent.phase ? this.notices : []);
        // A filter may have no control any more.
        if (found.approval_digest !== this.shown?.intent.approval_digest) {
            Object.assign(view, { only: "", field: "", search: "" });
        }
        Object.assign(this, { shown, isOutdated: false }, diff.state !== "pending" && { settled: shown });
        const parts = { view, signal, changed: () => this.ask() }, batch = batchOf(found, diff);
        // Values that were read at the target take the place of a batch's own list, since there is room for one.
        const mails = batch && diff.state === "claimed" ? recordList({ ...shown, diff: batch }, parts) : undefined;
        // A change that made the gate ask again needs the room of the wide column.
        const hasNewLookups = Boolean(found.lookups?.previous);
        // Where the gate has read the target, the old and new values come first.
        const read = diff.statement ? { first: statement(shown) } : diff.changes && readRecords(shown, parts);
        fill(root, heading(shown),
            el("div", { id: "notices" }, this.notices, missing(shown)?.node, concerns(shown), drifted(shown),
                judgedAgain(shown),
                found.phase === "held" && [same(found.equal_intents), obstacle(found)]),
            el("div", { class: read || undo ? "columns compared" : "columns" },
                el("div", null, undo ? [undo.summary, undo.list] : [rollbackResult(found),
                    read ? [read.first, askedBelow(shown)] : asked(shown, mails),
                    revised(shown), hasNewLookups && lookups(shown), story(shown)]),
                el("aside", null, !undo && reasons(shown, me), !hasNewLookups && lookups(shown), context(shown),
                    decision(shown, me, (work) => this.act(work)),
                    shadow(shown, me), budgetsUsed(shown), undo ? story(shown) : running(shown, me), facing(shown, me)),
                el("div", null, read ? read.rest : !mails && records(shown, parts),
                    undo && found.payload && folded("payload", "View the plan as JSON", found.payload),
                    trail(found.id, events))));
        for (const id of open) document.getElementById(id)?.setAttribute("open", "");
        if (focused) document.getElementById(focused)?.focus({ preventScroll: true });
        if (diff.state === "pending") this.say("The target is being read.");
    }

    /** Runs an action of a person, and shows its result. */
    async act(work, ...more) {
        const { shown, signal } = this;
        let said;
        try {
            said = await work(shown, ...more);
        } catch (error) {
            if (!signal.aborted) await this.changed(error);
            return;
        }
        if (said === undefined || signal.aborted) return;
        if (work === putBack || work === putBackAgain) {
            location.hash = `#/intent/${encodeURIComponent(said)}`;
            return;
        }
        // It is done, even if the new state cannot be read: the next poll shows that.
        const now = await this.read().catch(() => null);
        if (signal.aborted) return;
        if (now !== null) this.show(now, [now.intent.phase === "held" && this.news(now)]);
        if (!isFinal(work) && work !== approveRun) return this.tell("good", said);
        const after = [approve, approveRun].includes(work) ? now?.intent : undefined;
        const next = after && after.phase !== "held" && !shown.undo ? ` ${afterApproval(after)}` : "";
        // The page of an undo shows its progress. A write that went wrong needs a look, and so does a void approval.
        const stays = shown.undo || ["failed", "in_doubt"].includes(after?.phase)
            || after?.phase === "held" && after.votes.length === 0;
        const [ofThis, ofOthers] = [said].flat();
        this.decided([ofThis + next, ofOthers].filter(Boolean).join(" "), !stays && shown.intent);
    }

    /** What differs from the state that was last open to a decision. */
    news(now) {
        const old = this.settled;
        const isOther = old !== null && old.intent.approval_digest !== now.intent.approval_digest;
        return isOther && now.diff.state !== "pending" && whatChanged(old, now);
    }

    /** Shows the current state, and what has changed. */
    async changed(error) {
        try {
            const now = await this.read();
            if (this.signal.aborted) return;
            const news = this.news(now);
            const refusal = REFUSALS.has(error?.code)
                ? el("div", { class: "notice bad", role: "alert" }, REFUSALS.get(error.code))
                : error && problem(error);
            this.show(now, [refusal, news]);
            this.root.querySelector("h1").focus();
        } catch (second) {
            if (!this.signal.aborted) document.getElementById("notices").prepend(problem(error ?? second));
        }
    }

    /** The intent has changed: nothing is decided before the new state is shown. */
    ask() {
        this.isOutdated = true;
        document.querySelectorAll("#decision button").forEach((button) => { button.disabled = true; });
        const show = el("button", { type: "button", onclick: () => this.changed() }, "Show the current state");
        fill(document.getElementById("notices"), el("div", { class: "notice warn", role: "alert" },
            el("p", null, "This intent has changed: what you see here can no longer be decided on."),
            el("p", { class: "actions" }, show)));
    }

    /** Polls the trail, and rollbacks that are under way, as long as the page is shown. */
    async watch() {
        const { id, signal } = this;
        while (!signal.aborted) {
            // Short steps, since an action may begin something that ends soon.
            for (let waited = 0; waited < (this.endsSoon() ? LOOK_SOON_MS : LOOK_EVERY_MS); waited += LOOK_SOON_MS) {
                await new Promise((go) => { setTimeout(go, LOOK_SOON_MS); });
            }
            if (signal.aborted || document.hidden || isAsking() || this.isOutdated) continue;
            try {
                if (this.undo?.isRunning) await this.undo.update();
                const { events, rollbacks } = this.shown;
                const news = await readTrail(id, events.at(-1).sequence, signal);
                const later = rollbacks.some(isOpen) ? await readRollbacks(events, signal) : rollbacks;
                if (news.length > 0 || later.some(({ phase }, at) => phase !== rollbacks[at].phase)) await this.take();
            } catch {
                // The next poll may succeed; actions of people report errors.
            }
        }
    }

    endsSoon() {
        const { intent: { phase }, diff, undo } = this.shown;
        // Each poll of an undo makes the gate read all of its steps.
        if (undo?.status.steps > 1) return false;
        return diff.state === "pending" || phase === "claimed" || phase === "allowed";
    }

    /** Shows the new state, unless somebody may be about to decide on the old one. */
    async take() {
        const old = this.shown;
        const now = await this.read();
        if (this.signal.aborted || isAsking() || this.shown !== old) return;
        const wasOpen = old.intent.phase === "held" && old.diff.state !== "pending";
        const isSame = old.intent.approval_digest === now.intent.approval_digest;
        const isHeld = now.intent.phase === "held";
        if (wasOpen && isHeld && !isSame) return this.ask();
        const news = isHeld && this.news(now);
        this.show(now, news ? [news] : undefined);
        if (old.intent.phase !== now.intent.phase) {
            const [name, , meaning] = PHASES[now.intent.phase];
            this.say(`${name}: it ${meaning}.`);
        }
    }
}
