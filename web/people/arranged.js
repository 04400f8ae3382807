// Tells a person of the delegations that an admin has arranged in their name.

import { ask, skip } from "../api.js";
import { el } from "../dom.js";
import { localTime } from "../words.js";

/** @import { Delegation, DelegationList } from "../api-types.js" */
/** @import { Me } from "../view.js" */

/**
 * Whether a delegation is in force, or will be.
 * @param {Delegation} delegation
 */
export const isOpen = ({ state }) => state === "active" || state === "pending";

/**
 * One notice for each that has not ended.
 * @param {Me} me
 * @param {AbortSignal} signal
 */
export async function arrangedNotices(me, signal) {
    /** @type {DelegationList | undefined} */
    const found = me.decides ? await ask("GET", ["v1", "delegations"], { signal }).catch(skip) : undefined;
    const own = (found?.delegations ?? []).filter((row) => row.arranged_by && row.from_id === me.id && isOpen(row));
    return own.map((row) => el("p", { class: "notice" },
        `${row.arranged_by?.name} has arranged that ${row.to_name} may approve in your place from `,
        `${localTime(row.starts_at ?? row.created_at)} until ${localTime(row.until)}. `,
        el("a", { href: "#/people" }, "See or revoke the delegation")));
}
