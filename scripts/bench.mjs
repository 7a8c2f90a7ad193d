// npm run bench: installs, builds and measures Kvorum side by side with the etcd on PATH.
//
// All arguments are passed to packages/testing/bench (--help lists them). The exit code is 1 if a run
// failed. Incorrect responses never count toward the measured performance.

import { join } from "node:path";
import { installAndBuild, run, unsetExtraCaCertificates } from "./setup.mjs";
import { root } from "./workspaces.mjs";

await installAndBuild();
unsetExtraCaCertificates();
run(process.execPath, [
  join(root, "packages/testing/bench/dist/main.js"),
  ...process.argv.slice(2),
]);
