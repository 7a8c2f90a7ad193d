// npm run bench: installs, builds and measures Kvorum side by side with the etcd on PATH.
// Kvorum runs on the Node.js that a release includes.
//
// All arguments are passed to packages/testing/bench (--help lists them). The exit code is 1 if a run
// failed. Incorrect responses never count toward the measured performance.

import { delimiter, join } from "node:path";
import { hasReleaseRuntime, nodeDirectory } from "./node-runtimes.mjs";
import { installAndBuild, run, unsetExtraCaCertificates } from "./setup.mjs";
import { root } from "./workspaces.mjs";

await installAndBuild();
if (hasReleaseRuntime) {
  process.env.PATH = `${nodeDirectory()}${delimiter}${process.env.PATH}`;
} else console.error(`bench: there is no release for this platform; using ${process.version}`);
unsetExtraCaCertificates();
run("node", [join(root, "packages/testing/bench/src/main.ts"), ...process.argv.slice(2)]);
