// The packed tarball, installed outside the checkout, and the example that uses it.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { cp, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { ending, newAgent, ROOT, SDK, startGate } from "./support/gate.js";

const EXAMPLE = new URL("examples/agents/ai-sdk/", ROOT);
const dev = await startGate({ policies: new URL("examples/policies/", ROOT) });
const folder = await mkdtemp(join(tmpdir(), "qgate-example-"));
after(() => rm(folder, { recursive: true }));

async function npm(cwd, ...args) {
  const options = ["--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"];
  return (await promisify(execFile)("npm", [...args, ...options], { cwd })).stdout;
}

test("at most five lines guard a tool", async () => {
  const lines = async (name) => (await readFile(new URL(name, EXAMPLE), "utf8")).split("\n");
  const [before, guarded] = await Promise.all([lines("before.ts"), lines("after.ts")]);
  const only = (these, others) => these.filter((line) => !others.includes(line));
  assert.ok(only(before, guarded).length + only(guarded, before).length <= 5);
});

test("the tarball installs without dependencies, and its types fit the example", async () => {
  await cp(EXAMPLE, folder, {
    recursive: true,
    filter: (path) => !/\/(node_modules|dist)$/.test(path),
  });
  // The tests that run alongside this one need the current build to stay in place.
  const [{ filename, files }] = JSON.parse(
    await npm(SDK, "pack", "--json", "--pack-destination", folder),
  );
  const others = files.map(({ path }) => path).filter((path) => !path.startsWith("dist/"));
  assert.deepEqual(others.sort(), ["LICENSE", "README.md", "package.json"]);
  await npm(folder, "ci");
  assert.match(await npm(folder, "install", "--no-save", `./${filename}`), /added 1 package\b/);
  await npm(folder, "run", "build");
});

for (const name of ["after", "agent"]) {
  test(`${name}.ts writes 847 contacts once, after their approval`, async () => {
    const { env, entered, intents } = await newAgent(dev);
    const options = { cwd: folder, env: { ...process.env, ...env } };
    const running = ending(spawn(process.execPath, [`dist/${name}.js`], options));
    const failed = running.then(({ errors }) => assert.fail(`it ended unapproved: ${errors}`));
    const [id] = await Promise.race([entered("held"), failed]);
    await dev.reviewer.approve(id);
    const { output, errors, code } = await running;
    assert.deepEqual([output, code], ["CRM: wrote 847 contacts\nupdated 847 contacts\n", 0]);
    assert.ok(errors.includes(id), errors);
    assert.deepEqual(
      (await intents()).map(({ phase }) => phase),
      ["succeeded"],
    );
  });
}

test("the manifest for git URLs agrees with that of the SDK", async () => {
  const read = async (base) => JSON.parse(await readFile(new URL("package.json", base), "utf8"));
  const [root, sdk] = await Promise.all([ROOT, SDK].map(read));
  for (const name of ["name", "version", "engines", "peerDependencies", "peerDependenciesMeta"]) {
    assert.deepEqual(root[name], sdk[name]);
  }
  assert.equal(
    JSON.stringify(root.exports).replaceAll("/sdk/typescript", ""),
    JSON.stringify(sdk.exports),
  );
});
