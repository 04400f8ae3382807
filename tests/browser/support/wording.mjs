// Wording that no screen may have: wrong plurals, and internals outside a details section.

const NOUNS = "records|rows|fields|values|intents|requests|approvals|votes|kinds|groups|mails|emails|lines|files|edits"
    + "|changes|characters|bytes|entries|errors|repeats|outliers|members|people|seconds|minutes|hours|days";

const FAULTS = [
    ["a wrong plural", new RegExp(`(?<![\\w.,:-])1[ \\u00a0]+(more |similar )?(${NOUNS})\\b|\\w\\(s\\)`, "gi")],
    ["an internal term", /\b(leaf|leaves of|fence|fencing token)\b/gi],
    ["a rule's own wording", /(within \w+) \1|\((claimed|observed)\)|count is unknown|\brecords\[\d|\bCEL\b/g],
    ["a raw list", /\[\[\d+, ?\d+\]/g],
    ["a value that is missing", /\bundefined\b|\bNaN\b|\[object \w+\]|Invalid Date/g],
];

/** The faults of a text, each with the words around it. */
export function wordingFaults(text) {
    return FAULTS.flatMap(([name, pattern]) => Array.from(text.matchAll(pattern), ({ index }) =>
        `${name} in ${JSON.stringify(text.slice(Math.max(0, index - 30), index + 40))}`));
}

/**
 * Runs in the page, and returns its visible text with one line for each block. It leaves out details sections and
 * what an agent sent, which is in `pre`, in `textarea` or under `data-sent`.
 */
export function ownText() {
    const read = (node) => {
        if (node.nodeType === Node.TEXT_NODE) return node.data;
        if (node.nodeType !== Node.ELEMENT_NODE) return "";
        const { display } = getComputedStyle(node);
        if (display === "none" || node.matches("pre, textarea, [data-sent]")) return "\n";
        const children = node.matches("details") ? node.querySelectorAll(":scope > summary") : node.childNodes;
        const text = Array.from(children, read).join("");
        return display === "inline" ? text : `\n${text}\n`;
    };
    return read(document.body).replace(/\s*\n\s*/g, "\n");
}
