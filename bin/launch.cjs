// Runs a command's bundle.

// By default SIGUSR1 opens the Node.js inspector, to which any local user can connect.
process.on("SIGUSR1", () => {});

require("./check-runtime.cjs").checkRuntime(process.argv[1].replace(/^.*[\\/]/, ""));
const { existsSync } = require("node:fs");
const { join } = require("node:path");

const root = join(__dirname, "..");

exports.commands = ["etcd", "etcdctl", "etcdutl"];
/** Commands that are available only as `kvorum COMMAND`. */
exports.tools = ["test-server"];

/** @param name - the name to use in error messages, if it differs from the package name */
exports.launch = (command, name = command) => {
  const bundle = join(root, "dist", `${command}.cjs`);
  if (!existsSync(bundle)) {
    console.error(`${name}: not built yet; run 'npm run build' in ${root}`);
    process.exit(1);
  }
  explainUnavailableAddons(name);
  require(bundle);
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
