// The rows that a SQL statement affects: how many in each table, and a sample.

import { el, long, table } from "../dom.js";
import { count, exact } from "../words.js";
import { source, tense } from "./summary.js";

const NAME_CHARS = 120;
const ROW_CHARS = 300;

/** Nothing unless the diff is that of a statement. */
export function statement({ intent, diff }) {
    if (!diff.statement) return null;
    const { tables, sample } = diff.statement;
    const affected = ({ table: name, rows, measured }) => ({
        cells: [
            el("code", null, long(name, NAME_CHARS)), count(rows),
            measured ? "measured in a run that was rolled back" : "counted without running it",
        ],
    });
    return el("section", { "aria-labelledby": "affected" },
        el("h2", { id: "affected" }, tense(intent).title),
        el("p", null, source(diff), " These numbers are ceilings. If the statement affects more rows or another ",
            "table, cascades included, nothing is written and it is judged again. A statement has no rollback."),
        table("Affected rows by table", ["Table", "Rows", "Source"], tables.map(affected)),
        sample.length > 0 && table("Sample of the rows", ["Sample"],
            sample.map((row) => ({ cells: [el("code", null, long(exact(row), ROW_CHARS))] }))));
}
