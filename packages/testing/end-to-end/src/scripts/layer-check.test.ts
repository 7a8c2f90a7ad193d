/** Runs the package rules of `npm run check` on a repository with two packages. */

import assert from "node:assert/strict";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { temporaryDirectory } from "@kvorum/base/testing";

const SCRIPTS = ["check-packages", "citations", "import-circles", "layers", "workspaces"];
const LIBRARY = "client/library";
const AUDIT = "features/audit";

/**
 * Returns the findings of the check.
 * @param sources - file contents by path below packages/.
 * @param rules - entries that replace those of scripts/layers.mjs.
 */
async function check(
  t: TestContext,
  sources: Record<string, string>,
  rules: object = {},
): Promise<string[]> {
  const root = temporaryDirectory(t);
  const manifest = (name: string, dependency: string): string =>
    JSON.stringify({ name, dependencies: { [dependency]: "*" } });
  const files = {
    "../package.json": JSON.stringify({ workspaces: ["packages/*/*"] }),
    [`${LIBRARY}/package.json`]: manifest("@kvorum/library", "@kvorum/audit"),
    [`${LIBRARY}/README.md`]: "",
    [`${AUDIT}/package.json`]: manifest("@kvorum/audit", "@kvorum/library"),
    [`${AUDIT}/README.md`]: "",
    ...sources,
  };
  for (const [name, text] of Object.entries(files)) {
    const path = join(root, "packages", name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
  const copyOf = (name: string): URL => pathToFileURL(join(root, "scripts", `${name}.mjs`));
  for (const name of SCRIPTS) {
    cpSync(new URL(`../../../../../scripts/${name}.mjs`, import.meta.url), copyOf(name));
  }
  const { layers } = await import(copyOf("layers").href);
  Object.assign(layers, rules);
  const { checkPackages } = await import(copyOf("check-packages").href);
  const findings: string[] = [];
  checkPackages((_file: string, message: string) => findings.push(message));
  return findings;
}

/** Returns a static, a type-only and a dynamic import of a package, and a re-export. */
function importsOf(name: string): string {
  const specifier = JSON.stringify(name);
  return [
    `import { a } from ${specifier};`,
    `import type { B } from ${specifier};`,
    `await import(${specifier});`,
    `export * from ${specifier};`,
  ].join("\n");
}

test("product code may import from a lower group, and tests from any group", async (t) => {
  const findings = await check(t, {
    [`${AUDIT}/src/a.ts`]: importsOf("@kvorum/library"),
    [`${LIBRARY}/src/a.test.ts`]: importsOf("@kvorum/audit"),
  });
  assert.deepEqual(findings, []);
});

test("every kind of import from a higher group is reported", async (t) => {
  const findings = await check(t, { [`${LIBRARY}/src/a.ts`]: importsOf("@kvorum/audit") });
  assert.deepEqual(findings, Array(4).fill(`${LIBRARY} may not import ${AUDIT}`));
});

test("the table of layers cannot grant an exception to the order", async (t) => {
  const rules = {
    [LIBRARY]: { imports: [AUDIT] },
    [AUDIT]: { imports: ["commands/etcdctl"] },
    "features/join": { testOnly: true },
    "misc/bridge": { imports: [] },
  };
  assert.deepEqual(await check(t, {}, rules), [
    `${LIBRARY} may not import ${AUDIT} from a higher group`,
    `${AUDIT} may not import commands/etcdctl from a higher group`,
    "features/join is test-only, so it belongs in testing",
    "misc/bridge is in none of the groups: core, client, tooling, features, commands, testing",
  ]);
});

test("AbortSignal.any is reported", async (t) => {
  const findings = await check(t, { [`${LIBRARY}/src/a.ts`]: "AbortSignal.any([a, b]);" });
  assert.match(findings.join(), /use joinSignals/);
});
