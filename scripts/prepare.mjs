// npm runs this script when it packs the repository, for example for `npm install git+URL`. The
// script then builds the package. npm also runs it after each install in a checkout, in which case
// it builds nothing.

import { installAndBuild } from "./setup.mjs";

const environment = process.env;
const isInstall = ["install", "ci"].includes(environment["npm_command"]);
// npm sets this variable only while it packs a dependency. Other package managers never set it, so
// the package is always built if one of them runs this script.
const isPacked = environment["npm_package_resolved"] !== undefined;
const isNpm = (environment["npm_config_user_agent"] ?? "").startsWith("npm/");
// The release lists the package's files this way. npm 10 runs this script despite --ignore-scripts.
const isListing = environment["npm_config_dry_run"] && environment["npm_config_ignore_scripts"];
// In its temporary clone, npm sets this variable to the list of Git URLs being prepared, with this
// package's URL last. The variable is unset for `npm link` and `npm install -g .`.
const url = environment["_PACOTE_NO_PREPARE_"]?.split("\n").at(-1);
if (environment["npm_config_global"] === "true" && url) {
  // npm also installs its temporary clone globally, without the build tools.
  const { npm_package_name: name, npm_package_version: version } = environment;
  console.error("kvorum: npm cannot build a git URL for -g; run instead");
  console.error(`  npm pack --allow-git=all ${url} && npm install -g ${name}-${version}.tgz`);
  process.exitCode = 1;
} else if (!isListing && (isPacked || !isInstall || !isNpm)) {
  // Type checking is skipped to keep the installation fast.
  await installAndBuild({ types: "declare" });
}
