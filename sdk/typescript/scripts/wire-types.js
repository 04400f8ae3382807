// Generates src/wire from the /openapi.json of a real gate. With --check, it fails if that folder
// is stale. It starts the gate with the SDK's own test helper, and so needs a build in dist.

import { readFile, writeFile } from "node:fs/promises";
import openapiTS, { astToString } from "openapi-typescript";
import { DevGate } from "quorum-gate-sdk/testing";

/** The types that the SDK uses, by file. Those that they refer to are added. */
const FILES = {
  requests: [
    "ClaimRequest",
    "DecideRequest",
    "ExecuteRequest",
    "ReportRequest",
    "ResolveRequest",
    "ReviseRequest",
    "SubmitRequest",
  ],
  intents: ["Intent", "Reason"],
  decisions: ["Simulation", "SubmitAnswer"],
  executions: ["ClaimedOrder", "Order"],
  events: ["AuditEntry", "Change"],
};
const HEADER = `// Requests and answers of the gate, which docs/reference/http.md describes.
// Generated from /openapi.json by scripts/wire-types.js. Do not edit.
`;

const dev = await DevGate.start();
const document = await dev.agent.request("GET", "/openapi.json").finally(dev.close);
// The SDK takes this member out of the answer, and reads it as an `Intent` and an `Order`.
delete document.components.schemas.SubmitAnswer.properties.ended;

const exports = Object.keys(FILES).map((name) => `export type * from "./${name}.js";\n`);
await update("index", `${HEADER}\n${exports.join("")}`);
for (const [name, roots] of Object.entries(FILES)) {
  await update(name, await generate(document, roots));
}

async function update(name, text) {
  const file = new URL(`../src/wire/${name}.ts`, import.meta.url);
  if (!process.argv.includes("--check")) {
    await writeFile(file, text);
  } else if (text !== (await readFile(file, "utf8"))) {
    console.error(`src/wire/${name}.ts is stale. Run scripts/test-typescript --update`);
    process.exitCode = 1;
  }
}

async function generate({ openapi, info, components }, roots) {
  const names = new Set(roots);
  const schemas = {};
  for (const name of names) {
    const text = JSON.stringify(components.schemas[name], withoutDeprecated);
    schemas[name] = JSON.parse(text);
    for (const [, used] of text.matchAll(/schemas\/(\w+)/g)) names.add(used);
  }
  const options = { emptyObjectsUnknown: true, alphabetize: true, defaultNonNullable: false };
  const nodes = await openapiTS({ openapi, info, components: { schemas } }, options);
  const declared = nodes.filter((node) => node.name?.escapedText === "components");
  const source = astToString(declared, { formatOptions: { removeComments: true } });
  const aliases = roots.map((name) => `export type ${name} = components["schemas"]["${name}"];\n`);
  return [HEADER, aliases.join(""), source.replace(/^export /, "")].join("\n");
}

function withoutDeprecated(_, value) {
  return value?.deprecated === true ? undefined : value;
}
