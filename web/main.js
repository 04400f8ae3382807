// The frame: who is signed in, which view is shown, and what is waiting.
//
// Invariant: a view that was left changes nothing any more; signing out deletes the key and
// everything that was shown with it.

import { intentAddress, place, rememberRows, returnTo, takePlace } from "./address.js";
import { Problem, ask, connection, every, isExact, session, skip } from "./api.js";
import { cluster } from "./cluster.js";
import { isAsking } from "./dialog.js";
import { button, el, fill, problem, refill } from "./dom.js";
import { freezes } from "./freezes.js";
import { forget, keepFocus, say, tell, tellProblem } from "./messages.js";
import { learnNodes, watchConnection } from "./outage.js";
import { people } from "./people/people.js";
import { standing } from "./people/standing.js";
import { finishSignIn, resume, signIn, signOut, whoAmI } from "./person.js";
import { held } from "./queue/held.js";
import { findNext, goNext, offerNext } from "./queue/next.js";
import { queue } from "./queue/queue.js";
import { listenForShortcuts, showShortcuts } from "./shortcuts.js";
import { count, counted, moveTimes } from "./words.js";

/** By the first word after `#/`: what shows it, and its name in the bar for those who see it. */
const VIEWS = {
    queue: { show: queue, name: "Queue", isFor: () => true },
    intents: { show: onDemand("find", "intents"), name: "Intents", isFor: () => true },
    overview: { show: onDemand("statistics", "overview"), name: "Overview", isFor: (me) => me.reads },
    policies: { show: onDemand("statistics", "policies"), name: "Policies", isFor: (me) => me.reads },
    standing: { show: standing, name: "Standing", title: "Standing approvals", isFor: (me) => me.reads },
    people: { show: people, name: "People", isFor: (me) => me.reads },
    budgets: { show: onDemand(".", "budgets"), name: "Budgets", isFor: (me) => me.reads },
    freezes: { show: freezes, name: "Freezes", isFor: () => true },
    audit: { show: onDemand("audit", "audit"), name: "Audit", isFor: (me) => me.reads },
    connections: { show: onDemand(".", "connections"), name: "Connections", isFor: (me) => me.role === "admin" },
    cluster: { show: cluster, name: "Cluster", isFor: (me) => me.seesCluster },
    held: { show: held, isFor: () => false, under: "queue" },
    intent: { show: onDemand("intent", "intent"), isFor: () => false },
    agent: { show: onDemand("find", "agent"), isFor: () => false, under: "intents" },
    undo: { show: onDemand("undo", "undo"), isFor: () => false, under: "intents" },
    // Its token is used in place of a key.
    link: { show: onDemand("intent", "link"), isFor: () => false, isOpen: true },
};
const LOOK_EVERY_MS = 10_000;
/** A node that takes longer to count is as good as gone. */
const LOOK_MS_MAX = 20_000;
const NODES_EVERY_MS = 300_000;
const MOVE_TIMES_EVERY_MS = 10_000;

const bar = document.getElementById("bar");
const main = document.getElementById("main");

let me = null;
let hasFailedImport = false;
/** The message that the next view begins with. */
let carried = null;
let leaving = new AbortController();
/** What the links of the bar count. */
const waiting = { queue: 0, freezes: 0 };

/** A view that is loaded on first use, so that the queue does not wait for it. */
function onDemand(folder, name) {
    return async (parts) => {
        if (hasFailedImport || connection.outage === "no_answer") await checkNode(parts.signal);
        // A browser does not fetch a module again once that has failed. The address and the session
        // survive a reload.
        if (hasFailedImport) return parts.signal.aborted || location.reload();
        const loaded = await import(`./${folder}/${name}.js`).catch(async () => {
            hasFailedImport = true;
            await checkNode(parts.signal);
            throw new Problem({ message: "This view could not be loaded.", next: "Try again." });
        });
        if (!parts.signal.aborted) await loaded[name](parts);
    };
}

/** Throws during an outage, so that the view waits for its end. */
function checkNode(signal) {
    return ask("GET", ["v1", "agents", "self"], { signal, withinMs: LOOK_MS_MAX }).catch((error) => {
        if (error.isOffline) throw error;
    });
}

function viewName() {
    const { name } = place();
    return Object.hasOwn(VIEWS, name) ? name : "queue";
}

/** Ends the present view, and returns the signal of the next. */
function leaveView() {
    leaving.abort();
    leaving = new AbortController();
    // A view may have left a dialog open.
    document.querySelectorAll("dialog").forEach((dialog) => dialog.close());
    forget();
    return leaving.signal;
}

async function show() {
    const signal = leaveView();
    const { isOpen } = VIEWS[viewName()], message = carried;
    carried = null;
    if (message) tell("good", message);
    const field = document.activeElement.closest("main .choice") && document.activeElement.id;
    fill(main, el("p", { class: "quiet" }, "Loading …"));
    try {
        if (me === null) await (isOpen ? admit().catch(skip) : admit());
        if (signal.aborted) return;
        if (me === null && !isOpen) return enter();
        if (/^#?\/?$/.test(location.hash)) history.replaceState(null, "", `#/${me.home}`);
        drawBar();
        look();
        const back = takePlace(), { rest, query } = place();
        const decided = (sentence, intent) => afterDecision(sentence, intent, signal);
        await VIEWS[viewName()].show({ root: main, rest, query, me, signal, back, say, tell, decided });
        if (signal.aborted) return;
        setTitle();
        if (back && returnTo(back)) return;
        scrollTo(0, 0);
        // A link may lead to one part of a view, such as a rule.
        const linked = !field && main.querySelector(".linked-to");
        const first = (field && document.getElementById(field)) || linked || main.querySelector("h1");
        first?.focus({ preventScroll: true });
        keepFocus();
        if (linked) linked.scrollIntoView({ block: "center" });
    } catch (error) {
        if (!signal.aborted) fail(error, signal);
    }
}

/** Finds out who is signed in, if anybody. */
async function admit() {
    me = await resume();
    if (me !== null) learnNodes();
}

/** In place of a view that could not be drawn. */
function fail(error, signal) {
    if (error.isOffline) {
        connection.addEventListener("back", show, { signal });
        return fill(main, el("p", { class: "none" }, "This view loads as soon as the node is available again."));
    }
    if (error.status === 401 && !VIEWS[viewName()].isOpen) return leave(error);
    // Without `me` the bar has no such button.
    const isStuck = me === null && (session.key() !== null || error.code === "agent_inactive");
    fill(main, problem(error, button("Try again", show), isStuck && button("Sign out", endSession)));
    if (!(error instanceof Problem)) throw error;
}

/** Says what was decided. It moves on from the `intent` if one is given, and otherwise offers what is next. */
async function afterDecision(sentence, intent, signal) {
    if (signal.aborted) return;
    const next = el("span"), said = el("span", { class: "decided" }, sentence);
    tell("good", said, next);
    look();
    if (!me?.decides) return;
    const href = await findNext(signal).catch(skip);
    if (signal.aborted || !next.isConnected) return;
    if (!href || !intent || isAsking()) return offerNext(next, href);
    const title = el("a", { href: intentAddress(intent.id), "data-sent": true }, intent.title ?? intent.resource);
    carried = el("div", { class: "moved-on" }, el("p", null, title),
        el("p", null, said, " The next in the queue is shown below."));
    // The browser's Back button then leads to the list, and not through everything that was decided.
    location.replace(href);
}

/** Shows the sign-in form; `why` says what happened to the previous key or session. */
function enter(why) {
    drawBar();
    document.title = "Sign in – Quorum Gate";
    signIn(main, why, async () => {
        await admit();
        await show();
    });
}

function leave(error) {
    // After a sign-out in another tab there is no cookie, and the gate asks for a key.
    const why = error && session.key() === null
        ? { ...error, message: "The session has ended.", next: "Sign in again." } : error;
    leaveView();
    session.end();
    me = null;
    Object.assign(waiting, { queue: 0, freezes: 0 });
    say("");
    enter(why);
}

/** A session that the gate did not end is still valid, so the page stays signed in. */
function endSession() {
    signOut().then(() => leave(), ({ message }) => {
        tellProblem({ message: `You are still signed in. ${message}`, next: "Try again." });
    });
}

function drawBar() {
    const name = VIEWS[viewName()].under ?? viewName();
    const link = ([id, view]) => {
        const badge = waiting[id] > 0 && el("span", { class: "badge" }, count(waiting[id]));
        return el("a", { href: `#/${id}`, id: `to-${id}`, title: view.title, "aria-current": id === name && "page" },
            view.name, badge);
    };
    const text = JSON.stringify([name, me, waiting]);
    // Redrawn under the pointer, a link would lose its click.
    if (bar.drawn === text) return;
    bar.drawn = text;
    const shown = me === null ? [] : Object.entries(VIEWS).filter(([, view]) => view.isFor(me));
    refill(bar,
        el("strong", { class: "name" }, "Quorum Gate"),
        shown.length > 0 && el("nav", { "aria-label": "Views" }, shown.map(link)),
        me !== null && el("span", { class: "who" },
            el("span", null, el("strong", null, me.name), ` ${me.role}`,
                me.namespace !== "default" && ` in ${me.namespace}`),
            button("Shortcuts", showShortcuts, { id: "shortcuts", class: "if-wide" }),
            button("Sign out", endSession, { id: "sign-out" })));
}

function setTitle() {
    const heading = main.querySelector("h1")?.textContent ?? "";
    const number = waiting.queue > 0 ? `(${waiting.queue}) ` : "";
    document.title = `${number}${heading} – Quorum Gate`;
}

/** Counts what is waiting, for the bar and the title; a failed poll is ignored. */
async function look() {
    if (document.hidden || me === null) return;
    const asker = me, options = { signal: leaving.signal, withinMs: LOOK_MS_MAX };
    try {
        const [metrics, frozen, now] = await Promise.all([
            // An agent's own intents are not all that these count.
            me.reads ? ask("GET", ["v1", "metrics"], options) : { phases: {} },
            ask("GET", ["v1", "freezes"], options),
            // Tabs share the cookie: somebody else may have signed in.
            session.key() === null ? whoAmI() : me,
        ]);
        if (me !== asker) return;
        if (now.id !== me.id || now.role !== me.role) {
            me = now;
            return await show();
        }
        const { held: intents = 0, in_doubt: doubts = 0 } = metrics.phases;
        const visible = intents + doubts - (metrics.restricted ?? 0);
        const more = visible - waiting.queue;
        const isNews = more > 0 && waiting.queue > 0;
        Object.assign(waiting, { queue: visible, freezes: frozen.count });
        drawBar();
        setTitle();
        if (isNews) say(`${counted(more, "more intent")} in the queue`);
    } catch (error) {
        if (error.status === 401 && me === asker) leave(error);
        skip(error);
    }
}

if (isExact()) {
    const { signal: always } = new AbortController();
    addEventListener("hashchange", show);
    watchConnection();
    rememberRows(main);
    listenForShortcuts(() => me !== null, () => me.reads && goNext(leaving.signal));
    every(LOOK_EVERY_MS, always, look);
    every(NODES_EVERY_MS, always, () => me !== null && learnNodes());
    setInterval(moveTimes, MOVE_TIMES_EVERY_MS);
    finishSignIn().then(show, enter);
} else {
    fill(main, problem({
        message: "This browser rounds long numbers, so it could show values that differ from those you approve.",
        next: "Use a browser from 2025 or later, or the command line: `qgate intent show`.",
    }));
}
