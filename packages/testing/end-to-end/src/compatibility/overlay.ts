/**
 * Builds a copy of a release in which the product is the candidate's. The tests, their harness, the
 * examples and the manual remain those of the release.
 */

import * as fs from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import type { Comparison } from "./comparison.ts";

/** `package.json` is included because its exports resolve `import "kvorum"` in the examples. */
const LINKED = ["bin", "dist", "package.json"];
/** Not linked, because a released test copies the chart and edits the copy, which would be a link too. */
const CHART = "deploy/chart";

export function buildOverlay({ baseline, candidate }: Comparison, root: string): void {
  const link = (source: string, path: string): void => {
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.symlinkSync(source, path);
  };
  const omitted = [".git", "node_modules", CHART, ...LINKED];
  const filter = (path: string) => !omitted.includes(relative(baseline.root, path));
  fs.cpSync(baseline.root, root, { recursive: true, filter });
  fs.cpSync(join(candidate.root, CHART), join(root, CHART), { recursive: true });
  for (const path of LINKED) link(join(candidate.root, path), join(root, path));
  for (const name of fs.readdirSync(join(baseline.root, "node_modules"))) {
    const [source, path] = [
      join(baseline.root, "node_modules", name),
      join(root, "node_modules", name),
    ];
    // The links to the workspaces are relative, so their copies point into the overlay.
    if (name === "@kvorum") fs.cpSync(source, path, { recursive: true, verbatimSymlinks: true });
    else link(source, path);
  }

  const released = (specifier: string) => createRequire(join(root, "index.js")).resolve(specifier);
  const current = (specifier: string) =>
    JSON.stringify(
      pathToFileURL(createRequire(join(candidate.root, "index.js")).resolve(specifier)),
    );
  /** Replaces some exports of a released module, and keeps the others. */
  const override = (specifier: string, code: string): void => {
    const path = released(specifier);
    fs.renameSync(path, `${path}.released.js`);
    fs.writeFileSync(path, `export * from "./${basename(path)}.released.js";\n${code}\n`);
  };

  const testServer = "@kvorum/test-server";
  fs.writeFileSync(released(testServer), `export * from ${current(testServer)};\n`);
  // Elsewhere, the released client is part of the harness and calls the candidate's members.
  for (const workspace of ["test-server", "library-tests"]) {
    for (const name of ["library", "transport"]) {
      const path = join(root, `packages/testing/${workspace}/dist/node_modules/@kvorum/${name}`);
      link(join(candidate.root, `node_modules/@kvorum/${name}`), path);
    }
  }
  const features = "@kvorum/testkit/features";
  override(
    features,
    `export { decide, runKvorum, startTestMember, startWithApi } from ${current(features)};`,
  );
  const terminal = "@kvorum/command-kit/testing";
  override(terminal, `export { ScriptedTerminal } from ${current(terminal)};`);
  // A member recognizes the error of this function by its class.
  override("@kvorum/base", `export { assertFeature } from ${current("@kvorum/base")};`);
  // Such a test would pass without examining the candidate.
  override(
    "@kvorum/server",
    'export function startServer() { throw new Error("this test starts the released server"); }',
  );
}
