// The part of test:platform that runs in an emulation's network namespace, in the project's directory.
// It runs the checks on the emulated platform, and then a cluster that also has Linux members.

import { spawnSync } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../workspaces.mjs";
import { EMULATIONS } from "./emulations.mjs";

const emulation = EMULATIONS[process.argv[2]];
const { runner, files } = JSON.parse(process.argv[3]);
const project = process.cwd();

/** Returns whether the command succeeded. Under Wine, Node.js cannot write to a Unix pipe. */
function passes([program, ...args], env = process.env) {
  const log = openSync("checks.log", "w");
  const { status, error } = spawnSync(program, args, { env, stdio: ["ignore", log, log] });
  closeSync(log);
  console.log(readFileSync("checks.log", "utf8"));
  if (error) throw error;
  return status === 0;
}

try {
  const node = emulation.start(project);
  const commands = {
    emulated: [...node, "node_modules/kvorum/bin/kvorum"],
    linux: [process.execPath, join(root, "bin", "kvorum")],
  };
  const env = { ...process.env, KVORUM_PLATFORM_COMMANDS: JSON.stringify(commands) };
  const results = [
    passes([...node, ...runner, ...files]),
    passes([process.execPath, ...runner, "mixed-cluster.mjs"], env),
  ];
  process.exitCode = results.includes(false) ? 1 : 0;
} finally {
  emulation.stop?.(project);
}
