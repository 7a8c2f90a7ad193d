// npm test: installs, builds and runs the tests. See test-selection.mjs for the arguments.
//
// Unit tests run first. Each process runs several test files of one package, because loading a
// package takes longer than most of its tests. Integration tests (*.integration.test.ts), which
// start processes, run next. Each file gets its own process. The files that need two cores run one
// at a time, and then the others run two at a time, longest first. Tests that do not depend on real
// time, such as the simulator, run in the background at a lower priority throughout.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { installAndBuild, run, unsetExtraCaCertificates } from "./setup.mjs";
import { isIntegrationTest, LONGEST, lanesOf, testFile } from "./test-plan.mjs";
import { SelectionError, selectTests, USAGE } from "./test-selection.mjs";
import { unexpectedSkips } from "./test-skips.mjs";
import { outputOf, root, workspaceOf } from "./workspaces.mjs";

function readArguments() {
  try {
    return selectTests(process.argv.slice(2), { cwd: process.env.INIT_CWD });
  } catch (error) {
    if (!(error instanceof SelectionError)) throw error;
    console.error(`npm test: ${error.message}\n\n${USAGE}`);
    process.exit(2);
  }
}

const { files: all, namePattern, runsChecks, wantsAll, wantsHelp } = readArguments();
if (wantsHelp) {
  console.log(USAGE);
  process.exit(0);
}

if (all.length === 0) {
  console.log("npm test: nothing has changed");
  process.exit(0);
}

const integration = all.filter(isIntegrationTest);
const { background, alone, paired } = lanesOf(integration);
const unit = all.filter((file) => !isIntegrationTest(file));

// Unit tests need neither the bundles nor the type declarations.
const bundles = runsChecks || integration.length > 0;
await installAndBuild({ bundles, types: bundles ? "check" : "skip" });
unsetExtraCaCertificates();
if (runsChecks) run(process.execPath, [join(root, "scripts", "check.mjs")]);

/** Timeout for a test and for a whole file. The slowest file takes about three minutes. */
const TEST_TIMEOUT_MS = 10 * 60_000;
/**
 * Timeout for background tests. It is longer because they get only the CPU time that the other
 * tests do not use.
 */
const BACKGROUND_TIMEOUT_MS = 25 * 60_000;

const FILES_PER_GROUP = 24;

const cache = join(root, "node_modules", ".cache");
mkdirSync(cache, { recursive: true });
const folder = mkdtempSync(join(cache, "kvorum-tests-"));
process.on("exit", () => rmSync(folder, { recursive: true, force: true }));

const importOf = (file) => `import ${JSON.stringify(pathToFileURL(outputOf(file)).href)};\n`;

/** Code that fails a file that never exits. Since Node.js 24, --test-timeout applies only to tests. */
const deadline = (ms) =>
  `setTimeout(() => { console.error("the file timed out"); process.exit(1); }, ${ms}).unref();\n`;

/** Writes entry files that each import up to FILES_PER_GROUP test files of one package. */
function grouped(files) {
  const groups = [];
  let last = { name: "", count: 0, lines: [] };
  for (const file of files) {
    const name = workspaceOf(file).id.replaceAll("/", "-");
    if (name !== last.name || last.lines.length === FILES_PER_GROUP) {
      last = { name, count: name === last.name ? last.count + 1 : 1, lines: [] };
      groups.push(last);
    }
    last.lines.push(importOf(file));
  }
  return groups.map(({ name, count, lines }) => {
    const path = join(folder, `${name}-${count}.mjs`);
    writeFileSync(path, lines.join("") + deadline(TEST_TIMEOUT_MS));
    return path;
  });
}

/** Writes one numbered entry file per test file, because the runner sorts files by name. */
function ordered(files, lane, timeoutMs) {
  const rank = (file) => {
    const at = LONGEST.map(testFile).indexOf(file);
    return at === -1 ? LONGEST.length : at;
  };
  const sorted = files.toSorted((a, b) => rank(a) - rank(b));
  return sorted.map((file, i) => {
    const path = join(folder, `${lane}-${String(i).padStart(3, "0")}.mjs`);
    writeFileSync(path, importOf(file) + deadline(timeoutMs));
    return path;
  });
}

const total = { passed: 0, failed: 0, skipped: 0 };
const skips = [];

/**
 * Runs files with the Node.js test runner, adds the results to `total` and returns its exit code.
 * @param options.inBackground - run at a lower priority and print the output after the last test.
 */
async function runTests(files, concurrency, { inBackground = false } = {}) {
  if (files.length === 0) return 0;
  const countsFile = `${files[0]}.counts`;
  const runner = spawn(
    process.execPath,
    [
      "--test",
      "--enable-source-maps",
      `--test-concurrency=${concurrency}`,
      `--test-timeout=${inBackground ? BACKGROUND_TIMEOUT_MS : TEST_TIMEOUT_MS}`,
      "--test-reporter=spec",
      "--test-reporter-destination=stdout",
      `--test-reporter=${new URL("test-counter.mjs", import.meta.url)}`,
      `--test-reporter-destination=${countsFile}`,
      ...(namePattern === undefined ? [] : [`--test-name-pattern=${namePattern}`]),
      ...files,
    ],
    { cwd: root, stdio: inBackground ? ["ignore", "pipe", "inherit"] : "inherit" },
  );
  const output = [];
  if (inBackground) {
    setPriority(runner.pid, constants.priority.PRIORITY_BELOW_NORMAL);
    runner.stdout.on("data", (chunk) => output.push(chunk));
  }
  const [status] = await once(runner, "close");
  process.stdout.write(Buffer.concat(output));
  if (status === null) return 1;
  const counts = JSON.parse(readFileSync(countsFile, "utf8"));
  for (const outcome of Object.keys(total)) total[outcome] += counts[outcome];
  skips.push(...counts.skips);
  return status;
}

const backgroundRun = runTests(ordered(background, "background", BACKGROUND_TIMEOUT_MS), 1, {
  inBackground: all.length > background.length,
});
console.log(`unit tests: ${unit.length} files`);
const statuses = [await runTests(grouped(unit), 2)];
console.log(`integration tests: ${integration.length} files`);
statuses.push(
  await runTests(ordered(alone, "alone", TEST_TIMEOUT_MS), 1),
  await runTests(ordered(paired, "integration", TEST_TIMEOUT_MS), 2),
  await backgroundRun,
);

console.log(`${total.passed} passed, ${total.failed} failed, ${total.skipped} skipped`);
if (total.passed + total.failed + total.skipped === 0) {
  const reason = namePattern === undefined ? "" : ` matches --name ${JSON.stringify(namePattern)}`;
  console.error(`npm test: no test in the selected files${reason}`);
  statuses.push(1);
}
const hasShared = existsSync(join(root, "..", "shared"));
const unexpected = wantsAll && process.env.CI ? unexpectedSkips(skips, { hasShared }) : [];
if (unexpected.length > 0) {
  console.error(`npm test: CI must run these skipped tests:\n  ${unexpected.join("\n  ")}`);
  statuses.push(1);
}
process.exitCode = statuses.find((status) => status !== 0) ?? 0;
