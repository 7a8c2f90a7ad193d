// npm run test:platform: installs the packed package into a temporary project, and runs the checks in
// checks/ against it. It needs only Node.js and npm, so it also runs on Windows and macOS.

import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { installAndBuild, output, unsetExtraCaCertificates } from "../setup.mjs";
import { root } from "../workspaces.mjs";
import { EMULATIONS } from "./emulations.mjs";

const USAGE = `usage: npm run test:platform [-- OPTION...]

  --emulate wine    run the checks with Node.js for Windows, under Wine
  --emulate macos   run them without Linux's interfaces, and with the page size of Apple silicon
  --name PATTERN    only the checks whose names match this regular expression
  --skip-build      use the existing build

An emulation needs Linux and root, and adds a cluster with Linux members.`;

function readOptions() {
  try {
    const options = {
      emulate: { type: "string" },
      name: { type: "string" },
      "skip-build": { type: "boolean" },
      help: { type: "boolean", short: "h" },
    };
    const { values } = parseArgs({ options });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    if (values.emulate === undefined) return values;
    if (!Object.hasOwn(EMULATIONS, values.emulate)) throw new Error("unknown emulation");
    if (process.platform !== "linux" || process.getuid() !== 0)
      throw new Error("not root on Linux");
    return values;
  } catch (error) {
    console.error(`test:platform: ${error.message}\n\n${USAGE}`);
    process.exit(2);
  }
}

const options = readOptions();
const emulation = EMULATIONS[options.emulate];
if (!options["skip-build"]) await installAndBuild({ types: "skip" });
const parent = emulation?.prepare?.() ?? tmpdir();

// The space finds commands that are not quoted.
const project = realpathSync(mkdtempSync(join(parent, "kvorum platform-")));
process.on("exit", () => rmSync(project, { recursive: true, force: true, maxRetries: 10 }));

console.error(`kvorum: installing the package in ${project}`);
// This module imports the build tools, which may have just been installed.
const { packNpm } = await import("../release/npm-package.mjs");
// Otherwise, the date of the man pages would need Git.
process.env.SOURCE_DATE_EPOCH ??= "1";
const tarball = packNpm({ folder: project, work: project });
writeFileSync(join(project, "package.json"), '{ "private": true }\n');
const npmFlags = ["--prefer-offline", "--no-audit", "--no-fund", ...(emulation?.npmFlags ?? [])];
output("npm", ["install", ...npmFlags, tarball], { cwd: project });
unsetExtraCaCertificates();

const checks = join(root, "scripts", "platform", "checks");
cpSync(checks, project, { recursive: true });
const runner = ["--test", "--test-concurrency=2", "--test-timeout=600000", "--test-reporter=spec"];
if (options.name !== undefined) runner.push(`--test-name-pattern=${options.name}`);
const files = readdirSync(checks).filter((name) => name.endsWith(".test.mjs"));

const emulated = [process.execPath, join(root, "scripts", "platform", "emulate.mjs")];
// Wine needs no network other than loopback.
const isolated = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];
const [program, ...args] =
  emulation === undefined
    ? [process.execPath, ...runner, ...files]
    : [...isolated, ...emulated, options.emulate, JSON.stringify({ runner, files })];
const { status, error } = spawnSync(program, args, { cwd: project, stdio: "inherit" });
if (error) throw error;
process.exitCode = status ?? 1;
