// npm run compat: builds, and then compares the build with a release. --help lists the arguments.

import { join } from "node:path";
import { installAndBuild, run, shareCompileCache, unsetExtraCaCertificates } from "./setup.mjs";
import { root } from "./workspaces.mjs";

await installAndBuild({ types: "skip" });
unsetExtraCaCertificates();
shareCompileCache();
run(process.execPath, [
  // The programs provoke the library's warnings on purpose.
  "--disable-warning=KvorumWarning",
  join(root, "packages/testing/end-to-end/src/compatibility/main.ts"),
  ...process.argv.slice(2),
]);
