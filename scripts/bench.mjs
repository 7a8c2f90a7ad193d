// npm run bench: installs, builds and measures Kvorum side by side with the etcd on PATH.
//
// All arguments are passed to packages/bench (--help lists them). The exit code is 1 if a run
// failed. Incorrect responses never count toward the measured performance.

import { join } from "node:path";
import { installAndBuild, root, run, setExtraAuthoritiesAside } from "./setup.mjs";

installAndBuild();
setExtraAuthoritiesAside();
run(process.execPath, [join(root, "packages/bench/dist/main.js"), ...process.argv.slice(2)]);
