// Who is signed in: by an API key or at the identity provider, and the permissions of their role.
//
// This decides which buttons are shown and nothing else: the gate checks every request.

import { Problem, ask, session, skip } from "./api.js";
import { button, el, fill, problem } from "./dom.js";

/** The address that was asked for, stored in this tab while the person is at the provider. */
const RETURN_TO = "quorum-gate.return-to";

/** The name of the identity provider; null without one, undefined until it is known. */
let provider;

/** If the gate does not say, API keys work all the same. */
async function askProvider() {
    if (provider === undefined) provider = (await ask("GET", ["v1", "sign-in"], { as: null }).catch(skip))?.provider;
    return provider;
}

/** Who is signed in by the key of this tab or the cookie of this browser; null if nobody is. */
export async function resume() {
    if (session.key() !== null) return whoAmI();
    const proof = session.proof();
    // Asking without a session would be recorded as a refusal.
    if (proof === null) return null;
    try {
        return await whoAmI();
    } catch (error) {
        if (error.status !== 401) throw error;
        // Another tab may have signed in meanwhile.
        if (session.proof() === proof) session.dropProof();
        return null;
    }
}

/** Whose key or session it is. The local node knows that without a quorum too. */
export async function whoAmI() {
    const query = { consistency: "stale" };
    const { id, name, role, namespace } = await ask("GET", ["v1", "agents", "self"], { query });
    const is = (...roles) => roles.includes(role);
    const runsCluster = namespace === "default";
    return {
        id, name, role, namespace,
        /** All intents of the namespace, and destinations. */
        reads: is("reviewer", "auditor", "admin"),
        decides: is("reviewer", "admin"),
        freezes: is("reviewer", "operator", "admin"),
        freezesAll: runsCluster && is("operator", "admin"),
        seesDestinations: is("reviewer", "auditor", "operator", "admin"),
        seesCluster: runsCluster && is("operator", "auditor", "admin"),
        /** The view for an address that names none. */
        home: { reviewer: "queue", admin: "connections", auditor: "audit" }[role]
            ?? (is("operator") ? (runsCluster ? "cluster" : "freezes") : "intents"),
    };
}

/** Shows the sign-in form in `root`; `signedIn` is called with a key in place and may fail. */
export async function signIn(root, why, signedIn) {
    const trouble = el("div", null, why && problem(why));
    const key = el("input", {
        id: "key", type: "password", required: true, autocomplete: "off", autocapitalize: "none",
        spellcheck: "false", "aria-describedby": "about-keys",
    });
    const byKey = el("button", { type: "submit", class: "act" }, "Sign in");
    const submit = async (event) => {
        event.preventDefault();
        byKey.disabled = true;
        fill(trouble);
        try {
            await useKey(asHeader(key.value));
            await signedIn();
        } catch (error) {
            session.end();
            fill(trouble, problem(error));
            byKey.disabled = false;
            key.select();
        }
    };
    fill(root, el("form", { class: "sign-in", onsubmit: submit },
        el("h1", { tabindex: "-1" }, "Sign in"), trouble,
        el("label", { for: "key" }, "API key"), key, byKey,
        el("p", { class: "quiet", id: "about-keys" },
            "A reviewer’s key decides, an auditor’s reads, an agent’s sees its own intents. ",
            "You stay signed in on this browser for 12 hours, or until you sign out.")));
    key.focus();
    if (!await askProvider()) return;
    const start = () => goToProvider().catch((error) => fill(trouble, problem(error)));
    const byProvider = button(`Sign in with ${provider}`, start, { class: "act" });
    byKey.className = "";
    trouble.after(byProvider, el("p", { class: "or" }, "or"));
    if (document.activeElement === key && key.value === "") byProvider.focus();
}

/** Exchanges a key for a session of the browser. If the cluster or the browser keeps none, this tab keeps the key. */
async function useKey(key) {
    try {
        const { agent_id: id, proof } = await ask("POST", ["v1", "key-sessions"], { as: key });
        session.end();
        session.keepProof(proof);
        if ((await whoAmI().catch(skip))?.id === id) return;
        session.dropProof();
    } catch (error) {
        if (error.status === 401 || error.isOffline) throw error;
    }
    session.begin(key);
}

async function goToProvider() {
    const { authorization_url: url } = await ask("POST", ["v1", "sign-in"], { body: {}, as: null });
    sessionStorage.setItem(RETURN_TO, location.hash);
    location.assign(url);
}

/** If the provider has sent the browser back: opens the session, at the address that was asked for. */
export async function finishSignIn() {
    const given = new URLSearchParams(location.search);
    if (!given.has("code") && !given.has("error")) return;
    const hash = sessionStorage.getItem(RETURN_TO);
    sessionStorage.removeItem(RETURN_TO);
    history.replaceState(null, "", `${location.pathname}${hash ?? ""}`);
    if (given.has("error")) {
        // Anybody can write a link with an error of their choice.
        if (hash === null) return;
        throw new Problem({
            code: given.get("error"), message: "The identity provider did not sign you in.",
            next: given.get("error_description") ?? "Try again, or ask whoever runs it for access.",
        });
    }
    const body = { code: given.get("code"), state: given.get("state"), iss: given.get("iss") ?? undefined };
    const { proof } = await ask("POST", ["v1", "sessions"], { body, as: null }).catch((error) => {
        // These refusals say what to do.
        throw Object.assign(error, error.status === 403 && { next: undefined });
    });
    session.end();
    session.keepProof(proof);
}

/** Ends a session on all nodes; a key stays valid. */
export async function signOut() {
    if (session.key() !== null) return;
    try {
        await ask("DELETE", ["v1", "sessions", "current"]);
    } catch (error) {
        if (error.status !== 401) throw error;
    }
    session.dropProof();
}

/** A key that is valid in a header. */
function asHeader(text) {
    const key = text.trim();
    if (/^[\x21-\x7e]+$/.test(key)) return key;
    throw new Problem({
        message: "This is not an API key.",
        next: "Keys begin with `gate_sk_`; an admin creates one with `qgate person add`.",
    });
}
