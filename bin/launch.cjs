// Runs a command's bundle. In a checkout, runs the compiled packages instead if any package is
// newer than the bundle.

// By default SIGUSR1 opens the Node.js inspector, to which any local user can connect.
process.on("SIGUSR1", () => {});

require("./check-runtime.cjs").checkRuntime(process.argv[1].replace(/^.*[\\/]/, ""));
const { existsSync, readdirSync, statSync } = require("node:fs");
const { join } = require("node:path");
const { pathToFileURL } = require("node:url");

const root = join(__dirname, "..");
/** Each command is the main.ts of the package with the same name. */
const commands = ["etcd", "etcdctl", "etcdutl"];

function isStale(bundle) {
  const packages = join(root, "packages");
  if (!existsSync(packages)) return false;
  const bundledAt = existsSync(bundle) ? statSync(bundle).mtimeMs : 0;
  return readdirSync(packages).some((name) => {
    const built = join(packages, name, "dist", ".tsbuildinfo");
    return existsSync(built) && statSync(built).mtimeMs > bundledAt;
  });
}

exports.commands = commands;
/** Commands that are available only as `kvorum COMMAND`. */
exports.tools = ["test-server"];

/** @param name - the name to use in error messages, if it differs from the package name */
exports.launch = (command, name = command) => {
  const bundle = join(root, "dist", `${command}.cjs`);
  const stale = isStale(bundle);
  const main = stale ? join(root, "packages", command, "dist", "main.js") : bundle;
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
