// The entry point of the single executable. `etcd`, `etcdctl`, `etcdutl` and `kvorum` are hard
// links to one file. This script selects the command by the name under which it was invoked,
// locates the npm package and runs the package's launcher.

const { existsSync, readdirSync, readFileSync } = require("node:fs");
const Module = require("node:module");
const { basename, join, resolve } = require("node:path");
const sea = require("node:sea");
const { isatty } = require("node:tty");
const { commandOf } = require("./command-name.cjs");
const { locateRuntime, RuntimeError } = require("./runtime-files.cjs");

/**
 * Runs a script if the executable is invoked as lib/node, so that the examples work on a host
 * without Node.js.
 */
function runScript([script, ...args]) {
  if (script === undefined || script.startsWith("-")) {
    console.error("Usage: node SCRIPT [ARGUMENTS]\nThis copy of Node.js does not accept options.");
    process.exit(2);
  }
  process.argv = [process.execPath, resolve(script), ...args];
  Module.runMain();
}

/**
 * Changes to the directory named in the file lib/workdir, so that relative paths such as the
 * default data directory are resolved against it. This is needed because the container image sets
 * the working directory to /, which makes `docker exec ... bin/sh` work. If a data directory
 * already exists in /, the working directory is not changed.
 */
function enterImageWorkdir(root) {
  const marker = join(root, "workdir");
  if (!existsSync(marker) || process.cwd() !== "/") return;
  if (readdirSync("/").some((name) => name.endsWith(".etcd"))) return;
  const directory = readFileSync(marker, "utf8").trim();
  process.chdir(directory);
  process.env.PWD = directory;
}

function runCommand(command, args) {
  const root = locateRuntime({
    manifest: JSON.parse(sea.getAsset("manifest", "utf8")),
    contentOf: (path) => Buffer.from(sea.getRawAsset(`files/${path}`)),
    executable: process.execPath,
    environment: process.env,
    needsAddons: command === "etcd" || command === "etcdutl",
  });
  enterImageWorkdir(root);
  // nohup makes the process ignore SIGHUP, but Node.js resets an inherited SIG_IGN before any
  // script runs. Detect nohup instead by checking that neither stdout nor stderr is a terminal.
  if (command === "etcd" && !isatty(1) && !isatty(2)) process.env.KVORUM_NOHUP = "1";
  const script = join(root, "bin", command);
  // The V8 flags are built into the executable. They must not be passed again as arguments if etcd
  // re-executes itself.
  process.execArgv = [];
  process.argv = [process.execPath, script, ...args];
  Module.createRequire(script)(script);
}

const args = process.argv.slice(2);
try {
  if (basename(process.execPath) === "node") runScript(args);
  // A member starts its backup processes as `node SCRIPT ROLE`.
  else if (/^\/.*\/dist\/backup-process\.cjs$/.test(args[0] ?? "")) runScript(args);
  // A command re-executes itself, as `node SCRIPT ARGUMENTS`, to size its heap or to change its PID.
  else if (/^\/.*\/bin\/etcd(ctl|utl)?$/.test(args[0] ?? ""))
    runCommand(basename(args[0]), args.slice(1));
  else runCommand(commandOf(process.argv0) ?? commandOf(process.execPath) ?? "kvorum", args);
} catch (error) {
  if (!(error instanceof RuntimeError)) throw error;
  console.error(`${basename(process.argv0)}: ${error.message}`);
  process.exit(1);
}
