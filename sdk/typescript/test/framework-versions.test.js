// What an adapter says if its framework is too old. The frameworks here are stand-ins.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { REQUIREMENTS } from "../dist/adapters/versions.js";

const root = await mkdtemp(join(tmpdir(), "qgate-versions-"));
after(() => rm(root, { recursive: true }));

const CORE = `export class AIMessage {} export class ToolMessage {}
  export class DynamicStructuredTool { invoke() {} }`;
const AGENTS =
  "export const tool = (definition) => definition; export class RunToolApprovalItem {}";

/** The call that guards a tool, and the framework's code with and without the essentials. */
const ADAPTERS = {
  "ai-sdk": {
    guard: `guardTools(gate, {}, { resources: {}, conversation: "c1" })`,
    usable: "export function asSchema() {}",
    unusable: "",
  },
  langgraph: {
    guard: `guardTool(gate, { name: "write" }, "notes")`,
    usable: `${CORE} export function getConfig() {} export function getCurrentTaskInput() {}`,
    unusable: CORE,
  },
  "openai-agents": {
    guard: `guardedTool(gate, { resource: "notes", conversation: "c1" }, { execute() {} })`,
    usable: `${AGENTS} export class RunContext { getRejectionMessage() {} }`,
    unusable: `${AGENTS} export class RunContext {}`,
  },
};

/** Guards two tools in a new program, and returns its warnings and its error. */
async function guardTwice(adapter, code, version, nodeOptions = []) {
  const folder = await mkdtemp(join(root, "program-"));
  await cp(new URL("../dist", import.meta.url), join(folder, "sdk"), { recursive: true });
  await writeFile(join(folder, "package.json"), '{ "type": "module" }');
  for (const name of Object.keys(REQUIREMENTS[adapter])) {
    const home = join(folder, "node_modules", name);
    const exports = { ".": "./index.mjs", "./messages": "./index.mjs", "./tools": "./index.mjs" };
    await mkdir(home, { recursive: true });
    await writeFile(join(home, "package.json"), JSON.stringify({ version, exports }));
    await writeFile(join(home, "index.mjs"), code);
  }
  await writeFile(
    join(folder, "main.js"),
    `import { Gate } from "./sdk/index.js";
    import * as adapter from "./sdk/adapters/${adapter}.js";
    const said = { warnings: [] };
    const logger = { warn: (text) => said.warnings.push(text) };
    const gate = new Gate({ logger, requireScope: false });
    try {
      for (const _ of [1, 2]) adapter.${ADAPTERS[adapter].guard};
    } catch (error) {
      said.error = String(error);
    }
    console.log(JSON.stringify(said));`,
  );
  const command = [...nodeOptions, join(folder, "main.js")];
  return JSON.parse((await promisify(execFile)(process.execPath, command, { cwd: root })).stdout);
}

function assertAdvice(text, adapter, version) {
  for (const [name, range] of Object.entries(REQUIREMENTS[adapter])) {
    assert.ok(text.includes(`${name} ${range.replace(/^\D+/, "")} or later`), text);
    assert.ok(text.includes(`${name} ${version} is installed`), text);
    assert.ok(text.split("npm install")[1].includes(`"${name}@${range}"`), text);
  }
}

test("the requirements match those of the manifest", async () => {
  const manifest = JSON.parse(await readFile(new URL("../package.json", import.meta.url), "utf8"));
  assert.deepEqual(Object.assign({}, ...Object.values(REQUIREMENTS)), manifest.adapterRequirements);
});

for (const [adapter, { usable, unusable }] of Object.entries(ADAPTERS)) {
  test(`${adapter} warns once of an old framework, and goes on`, async () => {
    const { warnings, error } = await guardTwice(adapter, usable, "0.3.9");
    assert.deepEqual([warnings.length, error], [1, undefined]);
    assertAdvice(warnings[0], adapter, "0.3.9");
  });

  test(`${adapter} refuses a framework with which no call can work`, async () => {
    const { error } = await guardTwice(adapter, unusable, "0.1.2");
    assert.match(error, /^Misconfigured/);
    assertAdvice(error, adapter, "0.1.2");
  });
}

for (const version of ["7.1.0", "7.10.0", "10.0.0-beta.1", undefined]) {
  test(`ai with the version ${version} causes no warning`, async () => {
    const said = await guardTwice("ai-sdk", ADAPTERS["ai-sdk"].usable, version);
    assert.deepEqual(said, { warnings: [] });
  });
}

test("a program that cannot read its framework's manifest goes on", async () => {
  const preload = join(root, "no-manifests.cjs");
  await writeFile(
    preload,
    `const fs = require("node:fs");
    const { readFileSync } = fs;
    fs.readFileSync = (path, ...rest) => {
      if (String(path).endsWith("package.json")) throw new Error("not permitted");
      return readFileSync(path, ...rest);
    };`,
  );
  const said = await guardTwice("ai-sdk", ADAPTERS["ai-sdk"].usable, "6.0.0", ["-r", preload]);
  assert.deepEqual(said, { warnings: [] });
});
