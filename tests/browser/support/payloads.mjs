// Generated payloads of each kind of action, and changes to one of their values.

/** A number that keeps its digits in `asJson`. */
export class Digits {
    constructor(digits) {
        this.digits = digits;
    }
}

export const asJson = (value) => JSON.stringify(value).replace(/\{"digits":"([-.\d]+)"\}/g, "$1");

/** Random choices that a seed repeats. */
export class Draws {
    constructor(seed) {
        this.state = seed >>> 0 || 1;
    }

    below(limit) {
        this.state = (Math.imul(this.state, 1_664_525) + 1_013_904_223) >>> 0;
        return Math.floor(this.state / 2 ** 32 * limit);
    }

    pick(...choices) {
        return choices[this.below(choices.length)];
    }

    /** Mostly a few items, and sometimes more than the page shows at first. */
    list(many, make) {
        return Array.from({ length: this.pick(1, 2, 3, many) }, (_, at) => make(at));
    }

    word() {
        return this.pick("invoice", "ada", "north", "Zürich", "a b", "<b>", "12", "null", "x.y") + this.pick("", 7);
    }

    words() {
        return this.list(300, () => this.word()).join(" ");
    }

    lines() {
        const lines = this.list(100, (at) => `${this.pick("", "\t")}line ${at} ${this.word()}`);
        return lines.join("\n") + this.pick("", "\n");
    }

    number() {
        return new Digits(this.pick("0", "7", "900.10", "12345678901234567890", "-3"));
    }

    value() {
        return this.pick(this.word(), this.number(), true, null, [this.word(), this.number()], { inner: this.word() });
    }
}

const mail = (draws) => ({
    to: draws.pick("ann@x.example", ["ann@x.example", "bob@x.example"]), bcc: "log@x.example", subject: draws.word(),
    ...draws.pick({ text: draws.words() }, { html: `<p style="color: red">${draws.words()}</p><img src="a.png">` }),
});

/** By the name of the kind that the gate gives them. */
export const PAYLOADS = {
    sql: (draws) => ({
        sql: `${draws.pick("DELETE FROM users", "UPDATE users SET a = 1")} WHERE a = $1\n`
            + `AND id IN (${draws.list(900, (at) => at).join(", ")})`,
        params: [draws.value()],
    }),
    shell: (draws) => ({ command: `rm -rf /srv/a && echo '${draws.lines()}'`, cwd: "/srv" }),
    graphql: (draws) => ({
        query: "mutation Close($id: ID!) { customerDelete(input: {id: $id}) { id } }", variables: { id: draws.value() },
    }),
    http: (draws) => ({ method: "POST", url: "https://api.example/v1/users?all=1", body: { role: draws.value() } }),
    file: (draws) => ({ path: "/etc/app.conf", content: draws.lines() }),
    edit: (draws) => {
        const old = draws.lines(), now = old.replace("line 0", "first");
        return draws.pick({ file_path: "src/a.py", old_string: old, new_string: now },
            { path: "src/a.py", edits: draws.list(7, () => ({ oldText: draws.word(), newText: draws.word() })) });
    },
    money: (draws) => ({ [draws.pick("amount", "amount_cents")]: draws.number(), currency: "EUR", customer: "cus_9" }),
    mail: (draws) => draws.pick(mail(draws), { messages: [mail(draws), ...draws.list(6, () => mail(draws))] }),
    records: (draws) => ({
        records: ["first", ...draws.list(12, (at) => at)].map((id) => ({ id: `r${id}`, set: { a: draws.value() } })),
    }),
    fields: (draws) => Object.fromEntries(draws.list(45, (at) => [`key${at}`, draws.pick(draws.word(), true)])),
};

/** The path of every value that contains no others. */
export function pathsOf(value, path = []) {
    const isNested = typeof value === "object" && value !== null && !(value instanceof Digits);
    return isNested ? Object.entries(value).flatMap(([name, one]) => pathsOf(one, [...path, name])) : [path];
}

/** A copy in which the value at a path differs, by as little as possible. */
export function changed(value, [name, ...path], draws) {
    if (name !== undefined) {
        return Object.assign(Array.isArray(value) ? [] : {}, value, { [name]: changed(value[name], path, draws) });
    }
    const json = asJson(value);
    if (value instanceof Digits) return draws.pick(json, new Digits(json.slice(0, -1) + (json.endsWith("9") ? 8 : 9)));
    if (typeof value !== "string") return draws.pick(json, !value);
    const at = draws.pick(0, value.length, draws.below(value.length + 1));
    const added = draws.pick("x", " ", "\n", "\r", "\t", "\u00a0", "\u200b", "\u202e", "\ufe0f", "\u3164");
    return value.slice(0, at) + added + value.slice(at);
}
