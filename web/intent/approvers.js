// The people and groups whom a look-up or a table names as approvers.

import { el } from "../dom.js";

/** @import { NamedApprovers } from "../api-types.js" */

/**
 * Their names, as alternatives.
 *
 * @param {NamedApprovers} approvers
 */
export function namedApprovers({ people, groups, fallback }) {
    const names = [...new Set([...people.map(({ name, agent_id: id }) => name ?? id), ...groups])];
    return [
        names.map((name, at) => [at > 0 && " or ", el("strong", null, name)]),
        fallback && " (the fallback group, because the data names too few people who may approve)",
    ];
}
