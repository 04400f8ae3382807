// Tells the user when a framework is older than its adapter needs.
//
// Invariant: a version number alone never stops a program. An older framework may work for it, and
// a bundle may contain another version than the one on disk.

import { existsSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { Misconfigured } from "../errors.js";
import type { Gate } from "../gate.js";

/** The `adapterRequirements` of package.json, which a bundled program could not read. */
export const REQUIREMENTS = {
  "ai-sdk": { ai: "^7.1.0" },
  langgraph: { "@langchain/core": "^1.5.0", "@langchain/langgraph": "^1.7.0" },
  "openai-agents": { "@openai/agents": ">=0.20.0" },
};

type Adapter = keyof typeof REQUIREMENTS;

const checked = new Set<Adapter>();

/**
 * Throws if the framework lacks one of the `essentials`, without which no call can work. Otherwise
 * it warns of an old framework, once.
 */
export function checkFramework(gate: Gate, adapter: Adapter, essentials: unknown[] = []): void {
  if (essentials.includes(undefined)) throw new Misconfigured(upgradeAdvice(adapter));
  if (checked.has(adapter)) return;
  checked.add(adapter);
  if (outdatedPackages(adapter).length > 0) gate.transport.logger.warn(upgradeAdvice(adapter));
}

function upgradeAdvice(adapter: Adapter): string {
  const needed = Object.entries(REQUIREMENTS[adapter]);
  const needs = needed.map(([name, range]) => `${name} ${release(range).join(".")} or later`);
  const found = outdatedPackages(adapter).join(" and ") || "an older version is loaded";
  const ranges = needed.map(([name, range]) => `"${name}@${range}"`);
  return (
    `Quorum Gate's ${adapter} adapter needs ${needs.join(" and ")}, but ${found}. ` +
    `Run: npm install ${ranges.join(" ")}`
  );
}

function outdatedPackages(adapter: Adapter): string[] {
  return Object.entries(REQUIREMENTS[adapter]).flatMap(([name, range]) => {
    const version = installedVersion(name);
    return version && isOlder(version, range) ? [`${name} ${version} is installed`] : [];
  });
}

/**
 * A framework is a peer dependency, so the search starts at the program. It cannot start at this
 * module, because `import.meta` breaks builds that convert the SDK to CommonJS.
 */
function installedVersion(name: string): string | undefined {
  try {
    const manifest = [process.argv[1] ?? ".", "."]
      .flatMap((start) => withParents(resolve(start)))
      .map((folder) => join(folder, "node_modules", name, "package.json"))
      .find((path) => existsSync(path));
    if (manifest === undefined) return undefined;
    return String((JSON.parse(readFileSync(manifest, "utf8")) as { version: unknown }).version);
  } catch {
    // The runtime may have no file system, or no permission to read it.
    return undefined;
  }
}

function withParents(path: string): string[] {
  return dirname(path) === path ? [path] : [path, ...withParents(dirname(path))];
}

function isOlder(version: string, range: string): boolean {
  const minimum = release(range);
  const differences = release(version).map((part, index) => part - (minimum[index] ?? 0));
  return (differences.find((difference) => difference !== 0) ?? 0) < 0;
}

function release(version: string): number[] {
  return /\d+\.\d+\.\d+/.exec(version)?.[0].split(".").map(Number) ?? [];
}
