// The system's Chromium, and checks that every screen has to pass.
//
// QGATE_SHOTS names a directory for screenshots. QGATE_PAGE_DIR serves the page from that directory
// instead of the binary's copy, so that a change needs no build.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { after } from "node:test";

import { chromium } from "playwright-core";

import { DEADLINE_MS } from "./gate.mjs";
import { ownText, wordingFaults } from "./wording.mjs";

export const WIDE = { width: 1280, height: 800 };
export const PHONE = { width: 360, height: 740 };
const LOOKS = [["light", "light", WIDE], ["dark", "dark", WIDE], ["phone", "light", PHONE]];
const WCAG = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"];
const AXE = fs.readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
// The headless shell has no windows of its own to draw, and needs about half the processor time.
const FIND_CHROMIUM = "command -v chromium-headless-shell || command -v chromium";

let launched;
after(async () => (await launched)?.close());

/**
 * A page in a profile of its own, at `hash` of a node, signed in with `key` unless that is null. The
 * test `t` fails if a script throws or violates the Content Security Policy.
 */
export async function openPage(t, gate, { key = gate.keys.reviewer, hash = "#/queue", node = 0, ...more } = {}) {
    launched ??= chromium.launch({
        executablePath: execFileSync("sh", ["-c", FIND_CHROMIUM], { encoding: "utf8" }).trim(),
    });
    const context = await (await launched).newContext({ viewport: WIDE, locale: "en-US", ...more });
    context.setDefaultTimeout(Number(process.env.QGATE_WAIT_MS ?? DEADLINE_MS));
    const troubles = [];
    context.on("weberror", (error) => troubles.push(error.error().stack));
    context.on("console", (message) => {
        if (/Content Security Policy|Trusted ?(Type|HTML|Script)/i.test(message.text())) {
            troubles.push(message.text());
        }
    });
    t.after(async () => {
        await context.close();
        // A hook that throws would keep later ones from ending their servers.
        t.after(() => assert.deepEqual(troubles, []));
    });
    if (process.env.QGATE_PAGE_DIR) await serveFrom(process.env.QGATE_PAGE_DIR, context, gate);
    const page = await context.newPage();
    await page.goto(`${gate.nodes[node].http}/${hash}`);
    if (key !== null) await signIn(page, key);
    return page;
}

export async function signIn(page, key) {
    await page.getByLabel("API key").fill(key);
    await page.getByLabel("API key").press("Enter");
    await page.getByRole("button", { name: "Sign out" }).first().waitFor();
}

/** Presses the button with exactly this name; `within` is a page or a locator. */
export function press(within, name) {
    return within.getByRole("button", { name, exact: true }).click();
}

/** Waits until a text is visible. */
export async function sees(within, text) {
    try {
        await within.getByText(text).filter({ visible: true }).first().waitFor();
    } catch (cause) {
        const shown = await (within.page ? within : within.locator("body")).allInnerTexts();
        throw new Error(`${text} is not among:\n${shown.join("\n").slice(0, 3_000)}`, { cause });
    }
}

/**
 * Checks the wording of a screen. Then checks in light, in dark and on a phone that nothing violates WCAG A or AA,
 * and that nothing is wider than the screen.
 */
export async function checkScreen(page, name) {
    const before = page.viewportSize();
    const faults = wordingFaults(await page.evaluate(ownText)).map((fault) => `${name}: ${fault}`);
    if (!await page.evaluate(() => "axe" in window)) await page.evaluate(AXE);
    for (const [look, colorScheme, size] of LOOKS) {
        await page.emulateMedia({ colorScheme });
        await page.setViewportSize(size);
        await painted(page);
        await shoot(page, `${name}-${look}`);
        const found = await page.evaluate(violations, WCAG);
        faults.push(...found.map((fault) => `${name}, ${look}: ${fault}`));
    }
    await page.emulateMedia({ colorScheme: null });
    await page.setViewportSize(before);
    await painted(page);
    assert.deepEqual(faults, []);
}

/** Waits until what has changed is on the screen. */
export function painted(page) {
    return page.evaluate(() => new Promise((done) => {
        requestAnimationFrame(() => requestAnimationFrame(done));
    }));
}

/** Saves a screenshot, if QGATE_SHOTS is set. */
export async function shoot(page, name) {
    const folder = process.env.QGATE_SHOTS;
    if (!folder) return;
    const fullPage = await page.evaluate(() =>
        document.querySelector("dialog[open], .windowed") === null && document.body.scrollHeight < 4_000);
    await page.screenshot({ path: path.join(folder, `${name}.png`), fullPage, caret: "initial" });
}

/** Runs in the page. */
async function violations(tags) {
    // A control that happens to scroll under this bar is not too small.
    const bar = document.querySelector(".deciding");
    bar?.style.setProperty("position", "static");
    const found = await window.axe.run({ runOnly: tags, resultTypes: ["violations"], preload: false });
    bar?.style.removeProperty("position");
    const faults = found.violations.flatMap(({ id, nodes }) =>
        nodes.slice(0, 3).map(({ target, failureSummary }) => `${id} at ${target}: ${failureSummary}`));
    for (const node of [document.documentElement, ...document.querySelectorAll("dialog[open]")]) {
        if (node.scrollWidth > node.clientWidth) faults.push(`${node.localName} scrolls sideways`);
    }
    return faults;
}

async function serveFrom(folder, context, gate) {
    const { headers: real } = await fetch(gate.nodes.find(({ isDown }) => !isDown).http);
    const headers = { "Content-Security-Policy": real.get("Content-Security-Policy") };
    const isFile = ({ origin, pathname }) => gate.nodes.some(({ http }) => http === origin)
        && (pathname === "/" || pathname.startsWith("/ui/"));
    await context.route(isFile, (route) => {
        const { pathname } = new URL(route.request().url());
        const file = path.join(folder, pathname === "/" ? "index.html" : pathname.slice("/ui/".length));
        return route.fulfill(fs.existsSync(file) ? { path: file, headers } : { status: 404 });
    });
}
