// Intents that the tests of an intent's page begin with.

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";

import { PHONE, WIDE, openPage, painted } from "./browser.mjs";
import { startCrm } from "./crm.mjs";
import { DEADLINE_MS, HOLD_ALL, incident, startGate } from "./gate.mjs";

/** A gate with the CRM before the incident, and the held intent that overwrites 847 records. */
export async function overwriting(t) {
    const gate = await startGate(t);
    const crm = await startCrm(t, gate);
    const intent = incident("bulk-overwrite.json"), id = await gate.submit(intent);
    await gate.previewed(id);
    return { gate, crm, id, records: intent.payload.records };
}

/**
 * A gate that holds everything, with a CRM of the contacts `c1` to `c3`. `blank(...ids)` submits an
 * intent that clears their phone numbers, and `decide(id, verb, body, key)` acts as a reviewer.
 */
export async function contacts(t, options) {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const rows = [1, 2, 3].map((number) => ({ id: `c${number}`, phone: `555-010${number}` }));
    const crm = await startCrm(t, gate, { rows, ...options });
    const blank = async (...ids) => {
        const records = ids.map((id) => ({ id, set: { phone: "" } }));
        const id = await gate.submit({ resource: "crm.contacts", payload: { records } });
        await gate.previewed(id);
        return id;
    };
    const decide = (id, verb, body = {}, key = gate.keys.reviewer) =>
        gate.ask("POST", `/v1/intents/${id}/${verb}`, body, { key });
    return { gate, crm, blank, decide };
}

/** The page of an intent, once it is drawn. */
export async function openIntent(t, gate, id, options) {
    const page = await openPage(t, gate, { hash: `#/intent/${id}`, ...options });
    await drawn(page, id);
    return page;
}

/** Leaves for the page of another intent. */
export async function visit(page, id) {
    await page.evaluate((hash) => { location.hash = hash; }, `#/intent/${id}`);
    await drawn(page, id);
}

const drawn = (page, id) => page.locator("main .head", { hasText: id }).waitFor();

/** After a decision: returns to its intent if the page moves on to another. */
export async function backToDecided(page) {
    const link = page.locator("#told .moved-on a");
    await link.or(page.locator("#next")).waitFor();
    if (await link.isVisible()) await visit(page, (await link.getAttribute("href")).split("/").at(-1));
}

/** Checks on a wide screen and on a phone that both values are visible, and higher up than the button. */
export async function comesFirst(within, [old, now], name) {
    const page = within.page?.() ?? within;
    for (const size of [PHONE, WIDE]) {
        await page.setViewportSize(size);
        await page.evaluate(() => scrollTo(0, 0));
        await painted(page);
        const button = await within.getByRole("button", { name }).boundingBox();
        for (const text of [old, now]) {
            const value = within.locator("code").filter({ hasText: new RegExp(`^${text}$`), visible: true }).first();
            const { x, y, width, height } = await value.boundingBox();
            assert.ok(y + height <= button.y, `${text} is not above ${name} at a width of ${size.width}`);
            assert.ok(x + width <= size.width, `${text} is beyond a width of ${size.width}`);
        }
    }
}

/** The visible text of a page or a part of it, whatever its line breaks. */
export async function textOf(within) {
    return (await (within.page ? within : within.locator("body")).innerText()).replace(/\s+/g, " ");
}

/** Waits until that text has these words, or matches this pattern. */
export async function reads(within, words) {
    const ends = Date.now() + Number(process.env.QGATE_WAIT_MS ?? DEADLINE_MS);
    for (;;) {
        const text = await textOf(within);
        if (typeof words === "string" ? text.includes(words) : words.test(text)) return;
        if (Date.now() > ends) throw new Error(`${words} is not in: ${text.slice(0, 3_000)}`);
        await pause(50);
    }
}
