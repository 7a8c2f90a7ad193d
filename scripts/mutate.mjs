// npm run mutate: mutation testing with StrykerJS. See mutation-plan.mjs for the arguments.
// Stryker has a separate lockfile in .stryker, so that no other command installs it.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { planMutation, USAGE } from "./mutation-plan.mjs";
import { install, run, unsetExtraCaCertificates } from "./setup.mjs";
import { root } from "./workspaces.mjs";

function readPlan(args) {
  if (args.includes("--help") || args.includes("-h")) {
    console.log(USAGE);
    process.exit(0);
  }
  try {
    return planMutation(args, process.env.INIT_CWD);
  } catch (error) {
    console.error(`npm run mutate: ${error.message}\n\n${USAGE}`);
    process.exit(2);
  }
}

const { folder, config } = readPlan(process.argv.slice(2));
const tool = join(root, ".stryker");
install();
install(tool);
unsetExtraCaCertificates();

// The copy must be inside the repository to find node_modules.
const scratch = mkdtempSync(join(folder, ".stryker-tmp-"));
// Ctrl-C also stops Stryker. This process then exits normally, which removes the copy.
process.on("SIGINT", () => {});
process.on("exit", () => rmSync(scratch, { recursive: true }));
const configFile = join(scratch, "stryker.json");
writeFileSync(configFile, JSON.stringify({ ...config, tempDirName: join(scratch, "copy") }));
run(process.execPath, [join(tool, "node_modules", ".bin", "stryker"), "run", configFile], {
  cwd: folder,
  // Without the cache, every mutant's process would strip the types of the same modules again.
  env: { NODE_COMPILE_CACHE: join(scratch, "cache"), ...process.env },
});
