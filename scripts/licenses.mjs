// License notices for the third-party code that the bundles contain.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./workspaces.mjs";

export const installed = (name, ...path) => join(root, "node_modules", name, ...path);
export const manifestOf = (name) =>
  JSON.parse(readFileSync(installed(name, "package.json"), "utf8"));

export function licenseOf(name) {
  const file = readdirSync(installed(name)).find((one) => /^licen[cs]e/i.test(one));
  const text = file === undefined ? "" : readFileSync(installed(name, file), "utf8");
  const { version, license } = manifestOf(name);
  return `${name} ${version} (${license})\n\n${text}`;
}
