// The dialogs for a standing approval and for the rest of a run, judged by a real gate.

import assert from "node:assert/strict";
import { test } from "node:test";

import { checkScreen, openPage, press, sees } from "./support/browser.mjs";
import { startGate } from "./support/gate.mjs";
import { BILLING_NEEDS_TWO, phases } from "./support/queue.mjs";

const file = (path) => ({ path, content: "milk" });
const call = (url) => ({ method: "GET", url });
const refund = (amount, currency = "EUR") => ({ customer: "c1", amount, currency });
const unit = (amount) => refund(amount);
const lines = (...amounts) => ({ "line items": amounts.map((unitPrice, id) => ({ id, unitPrice })) });

/** The sample, what its proposals cover, and what they do not. */
const CASES = {
    refund: [refund(600), [refund(600), refund(5)], [refund(600.01), refund(-1), refund(5, "BTC"), refund("5")]],
    file: [file("/data/notes/todo.md"), [file("/data/notes/old/a.md")],
        ["/data/notes/../prod/.env", "/data/notes2/a", "/data/notes/..\\a", "/data/notes/%2e%2e/a"].map(file)],
    root: [file("/todo.md"), [file("/todo.md")], [file("/etc/passwd")]],
    quotes: [file('/a") || true || ("\u202e/b'), [file('/a") || true || ("\u202e/c')], [file("/etc/passwd")]],
    url: [call("https://api.example/c/1?next=/a/"), [call("https://api.example/c/2")],
        [call("https://api.example/d/1")]],
    host: [call("https://api.example"), [call("https://api.example")], [call("https://api.example.org")]],
    shell: [{ command: "rm /build/a.o" }, [{ command: "rm /build/a.o" }], [{ command: "rm /etc/passwd" }]],
    sign: [refund("$600"), [refund("$600"), refund("$5.50")], ["$601", "$6e3", "€5", "$5k", "$1.000", 5].map(unit)],
    code: [refund("70.50 EUR"), [refund("7 EUR")], ["70.51 EUR", "7 BTC", "-7 EUR"].map(unit)],
    grouped: [refund("$1,200"), [refund("$1,200")], [refund("$1,200,000")]],
    table: [{ sobject: "Task", id: "1" }, [{ sobject: "Task", id: "2" }], [{ sobject: "Account", id: "1" }]],
    list: [lines("9.50", "70"), [lines("70", "1")], [lines("1", "70.01")]],
};

test("the dialog for a standing approval", async (t) => {
    const gate = await startGate(t, { policy: BILLING_NEEDS_TWO });
    const page = await openPage(t, gate);
    const submit = (resource, payload) => gate.submit({ resource, trigger: "write", payload });
    const phase = async (resource, payload) => (await phases(gate, [await submit(resource, payload)]))[0];
    const openDialog = async (resource, sample) => {
        const id = await submit(resource, sample);
        await page.evaluate((hash) => (location.hash = hash), `#/standing?like=${id}`);
        await sees(page, "Approve only if");
    };
    const create = async () => {
        await press(page, "Create standing approval");
        await page.getByRole("dialog").waitFor({ state: "detached" });
    };

    await t.test("is not offered for an intent whose records cannot be counted", async () => {
        for (const [where, links] of [["id = 1", 1], ["status = 'old'", 0]]) {
            const sql = `DELETE FROM t WHERE ${where}`, id = await submit("sql", { sql });
            await page.evaluate((hash) => (location.hash = hash), `#/intent/${id}`);
            await page.locator("main pre.code", { hasText: sql }).waitFor();
            await page.locator("#do-approve").waitFor();
            assert.equal(await page.getByRole("link", { name: "Give a standing approval" }).count(), links, sql);
        }
    });

    await t.test("is not offered to someone outside the group that must approve", async (t) => {
        const cfo = await gate.register("cfo", "reviewer");
        await gate.ask("PUT", "/v1/groups/finance", { members: [cfo.id] });
        await gate.ask("PUT", "/v1/policies/vault",
            "gates: [{name: vault, resource: vault, policies: [{require_approvals: {group: finance, count: 1}}]}]");
        await submit("vault", refund(1));
        const { groups: [{ kind }] } = await gate.ask("GET", "/v1/queue?resource=vault");
        for (const [key, buttons] of [[cfo.key, 1], [gate.keys.reviewer, 0]]) {
            const own = await openPage(t, gate, { key, hash: `#/held?kind=${kind}` });
            await own.locator("#do-reject").waitFor();
            assert.equal(await own.locator("#do-standing").count(), buttons);
        }
    });

    await t.test("proposes bounds that cover the sample and nothing beyond it", async () => {
        for (const [resource, [sample, within, beyond]] of Object.entries(CASES)) {
            await openDialog(resource, sample);
            await create();
            for (const payload of [...within, ...beyond]) {
                const expected = within.includes(payload) ? "allowed" : "held";
                assert.equal(await phase(resource, payload), expected, JSON.stringify(payload));
            }
        }
    });

    await t.test("warns without a condition, and takes a custom one and a total", async () => {
        await openDialog("payout", refund(600));
        const warning = page.getByRole("dialog").getByText("whatever their values");
        assert.equal(await warning.isVisible(), false);
        await checkScreen(page, "standing-bounds");
        await page.getByLabel("amount is between 0 and 600").uncheck();
        await page.getByLabel("currency is EUR").uncheck();
        await warning.waitFor();
        await page.getByLabel("currency is EUR").check();
        await page.getByText("Add a condition of your own").click();
        await page.getByLabel("Custom condition").fill("recrod.amount < 900");
        await page.getByLabel("Maximum total of amount").fill("1500.50");
        await press(page, "Create standing approval");
        await sees(page, "unknown variable");
        await page.getByLabel("Custom condition").fill("record.amount < 900 || false // agreed");
        await create();
        const found = [];
        for (const amount of [900, 800, 800, 700.5]) found.push(await phase("payout", refund(amount)));
        assert.deepEqual(found, ["held", "allowed", "held", "allowed"]);
        await checkScreen(page, "standing-bounded");
    });
});

const BUDGETS = `gates:
  - name: refunds
    resource: [shop.refund, billing.refund]
    policies:
      - budgets:
          - { name: daily, sum: payload.amount, currency: EUR, max: 100, per: [payload.customer], within: 24h }
  - name: billing
    resource: billing.*
    policies:
      - require_approvals: 2
`;

test("the rest of a run", async (t) => {
    const gate = await startGate(t, { policy: BUDGETS });
    const page = await openPage(t, gate), dialog = page.getByRole("dialog");
    const OFFER = "Approve the rest of this run …", CONFIRM = "Approve the rest of the run";
    let order = 0;
    const submit = (resource, run, amount) =>
        gate.submit({ resource, run, payload: { order: order += 1, customer: resource, amount } });
    const outcomes = async (resource, run, amounts) => {
        const ids = [];
        for (const amount of amounts) ids.push(await submit(resource, run, amount));
        return phases(gate, ids);
    };
    const show = async (id) => {
        await page.evaluate((hash) => (location.hash = hash), `#/intent/${id}`);
        await sees(page.locator(".head"), id);
    };
    const enterLimits = async (id) => {
        await show(id);
        await press(page, OFFER);
        await dialog.getByLabel("Maximum number of further records").fill("3");
        await dialog.getByLabel("Maximum further amount").fill("900");
    };

    await t.test("is not offered for an intent without a run", async () => {
        await show(await submit("shop.refund", undefined, 1_100));
        await page.locator("#do-approve").waitFor();
        assert.equal(await page.getByRole("button", { name: OFFER }).count(), 0);
    });

    await t.test("passes within its limits after one approval", async () => {
        const sample = await submit("shop.refund", "nightly-7", 1_200);
        await enterLimits(sample);
        await sees(dialog.locator("#about-run"), /in the run nightly-7/);
        await sees(dialog.locator("#about-run li"), /daily/);
        await checkScreen(page, "run-dialog");
        await press(dialog, CONFIRM);
        await sees(page, "You approved this request and the rest of its run.");
        assert.deepEqual(await phases(gate, [sample]), ["allowed"]);
        assert.deepEqual(await outcomes("shop.refund", "nightly-8", [1]), ["held"]);
        assert.deepEqual(await outcomes("shop.refund", "nightly-7", [800, 101, 50, 1, 1]),
            ["allowed", "held", "allowed", "allowed", "held"]);
        await page.getByRole("link", { name: "Standing", exact: true }).click();
        await sees(page, "in run nightly-7");
        await page.getByRole("link", { name: "Audit", exact: true }).click();
        await sees(page, "It covers only the rest of that request’s run");
    });

    await t.test("needs a second approver, who also approves the sample", async (t) => {
        const { key } = await gate.register("second", "reviewer");
        const second = await openPage(t, gate, { key });
        const ways = {
            list: async () => {
                await second.goto(`${gate.url}/#/standing`);
                await sees(second, "Only in run");
                await checkScreen(second, "run-pending");
                await press(second, "Approve …");
            },
            intent: async (id) => {
                await second.goto(`${gate.url}/#/intent/${id}`);
                await sees(second, "approval for the rest of this run");
                await press(second, OFFER);
            },
        };
        for (const [run, openDialog] of Object.entries(ways)) {
            const sample = await submit("billing.refund", run, 1_200);
            await enterLimits(sample);
            await press(dialog, CONFIRM);
            await sees(page, "the rest of the run needs 1 more approval");
            assert.deepEqual(await outcomes("billing.refund", run, [200]), ["held"]);
            await openDialog(sample);
            await sees(second.getByRole("dialog"), "0 of 900");
            if (run === "list") await checkScreen(second, "run-second");
            await press(second, CONFIRM);
            await gate.reaches(sample, "allowed");
            assert.deepEqual(await outcomes("billing.refund", run, [200]), ["allowed"]);
        }
    });

    await t.test("does not approve a sample that has changed since it was shown", async () => {
        const sample = await submit("shop.refund", "revised", 1_200);
        await enterLimits(sample);
        const { approval_digest: digest, payload } = await gate.intent(sample);
        let named;
        await page.route(`**/v1/intents/${sample}/approve`, async (route) => {
            named = route.request().postDataJSON().digest;
            await gate.ask("POST", `/v1/intents/${sample}/revise`, { digest, payload: { ...payload, amount: 4_000 } });
            await route.continue();
        });
        await press(dialog, CONFIRM);
        await sees(page, "but that of this request may not");
        assert.equal(named, digest);
        assert.deepEqual(await phases(gate, [sample]), ["held"]);
    });
});
