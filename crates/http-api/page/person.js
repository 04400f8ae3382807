// Who is signed in: the sign-in form, and the permissions of a key's role.
//
// This decides which buttons are shown and nothing else: the gate checks every request.

import { Problem, ask, session } from "./api.js";
import { el, fill, problem } from "./dom.js";

/** Whose key it is. The local node knows that without a quorum too. */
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
    };
}

/** Shows the sign-in form in `root`; `signedIn` is called with a key in place and may fail. */
export function signIn(root, why, signedIn) {
    const trouble = el("div", null, why && problem(why));
    const key = el("input", {
        id: "key", type: "password", required: true, autocomplete: "off", autocapitalize: "none",
        spellcheck: "false", "aria-describedby": "about-keys",
    });
    const button = el("button", { type: "submit", class: "act" }, "Sign in");
    const submit = async (event) => {
        event.preventDefault();
        button.disabled = true;
        fill(trouble);
        try {
            session.begin(asHeader(key.value));
            await signedIn();
        } catch (error) {
            session.end();
            fill(trouble, problem(error));
            button.disabled = false;
            key.select();
        }
    };
    fill(root, el("form", { class: "sign-in", onsubmit: submit },
        el("h1", { tabindex: "-1" }, "Sign in"),
        el("label", { for: "key" }, "API key"),
        key, button, trouble,
        el("p", { class: "quiet", id: "about-keys" },
            "A reviewer’s key decides, an auditor’s reads, an agent’s sees its own intents. ",
            "It stays in this tab until you sign out or close it.")));
    key.focus();
}

/** A key that is valid in a header. */
function asHeader(text) {
    const key = text.trim();
    if (/^[\x21-\x7e]+$/.test(key)) return key;
    throw new Problem({
        message: "This is not an API key.",
        next: "Keys begin with `gate_sk_`; an admin creates one with `qgate agent register`.",
    });
}
