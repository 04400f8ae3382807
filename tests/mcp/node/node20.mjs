// Lets the conformance suite load on Node 20. It imports fs.globSync of Node 22, but calls it only
// in commands that these tests do not use.
import fs from "node:fs";
import { register } from "node:module";

const source = (text) => `data:text/javascript,${encodeURIComponent(text)}`;
const patched = source(`export * from "node:fs";
  export { default } from "node:fs";
  export function globSync() { throw new Error("this command needs Node 22"); }`);

if (!fs.globSync) {
  register(source(`export const resolve = (name, context, next) =>
    name === "fs" && context.parentURL.includes("/conformance/")
      ? { url: ${JSON.stringify(patched)}, shortCircuit: true }
      : next(name, context);`));
}
