// Runs a command's bundle. In a checkout, runs the compiled packages instead if any package is
// newer than the bundle.

// By default SIGUSR1 opens the Node.js inspector, to which any local user can connect.
process.on("SIGUSR1", () => {});

require("./check-runtime.cjs").checkRuntime(process.argv[1].replace(/^.*[\\/]/, ""));
const { existsSync, statSync } = require("node:fs");
const { join } = require("node:path");
const { pathToFileURL } = require("node:url");

const root = join(__dirname, "..");
/** The package below packages/ whose main.ts is the entry point of each command. */
const packageOf = {
  etcd: "commands/etcd",
  etcdctl: "commands/etcdctl",
  etcdutl: "commands/etcdutl",
  cli: "commands/kvorum",
  "test-server": "testing/test-server",
};

const modifiedAtMs = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
/** scripts/compile.mjs writes the stamp, which releases do not contain. */
const isStale = (bundle) =>
  modifiedAtMs(join(root, "packages", ".compiled")) > modifiedAtMs(bundle);

exports.packageOf = packageOf;
exports.commands = ["etcd", "etcdctl", "etcdutl"];
/** Commands that are available only as `kvorum COMMAND`. */
exports.tools = ["test-server"];

/** @param name - the name to use in error messages, if it differs from the package name */
exports.launch = (command, name = command) => {
  const bundle = join(root, "dist", `${command}.cjs`);
  const stale = isStale(bundle);
  const main = stale ? join(root, "packages", packageOf[command], "dist", "main.js") : bundle;
  if (!existsSync(main)) {
    console.error(`${name}: not built yet; run 'npm run build' in ${root}`);
    process.exit(1);
  }
  explainUnavailableAddons(name);
  if (stale) import(pathToFileURL(main).href);
  else require(bundle);
};

/**
 * Prints a one-line error if a native addon is missing or needs a different C library. A try block
 * would miss commands that load their addons asynchronously, such as `etcdctl snapshot status`.
 */
function explainUnavailableAddons(command) {
  process.on("uncaughtExceptionMonitor", (error) => {
    if (error?.code !== "ERR_ADDON_UNAVAILABLE") return;
    console.error(`${command}: ${error.message}`);
    process.exit(1);
  });
}
