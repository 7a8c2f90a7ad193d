// The tables from which the commands build their --help output, for the manual and the man pages.
// Requires a build.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { root } from "./workspaces.mjs";

export const compiled = (path) => import(pathToFileURL(join(root, "packages", path)).href);

async function tool(commandsFile, flagsFile) {
  const [{ root }, { globalFlags }] = await Promise.all([commandsFile, flagsFile].map(compiled));
  return { root, globalFlags };
}

const { extensions } = await compiled("features/registry/dist/index.js");
const { flagsOf } = await compiled("core/server/dist/extensions/index.js");
const { flagsByGroup } = await compiled("core/server/dist/command/help.js");

export const { defaultText } = await compiled("tooling/command-kit/dist/help.js");
export const { variableName } = await compiled("tooling/connection/dist/environment.js");
export const { featureGates } = await compiled("core/server/dist/config/feature-gates.js");

/** The flags of a member, including those of every feature, by the title of their group. */
export const memberFlags = flagsByGroup(flagsOf(extensions));
export const { root: proxies } = await compiled("commands/proxy/dist/command/command-table.js");
export const etcdctlV2 = await compiled("commands/etcdctl/dist/v2/command-table.js");
export const etcdctl = await tool(
  "commands/etcdctl/dist/command-table.js",
  "tooling/connection/dist/global-flags.js",
);
export const etcdutl = await tool(
  "commands/etcdutl/dist/command-table.js",
  "commands/etcdutl/dist/global-flags.js",
);
export const kvorum = await tool(
  "commands/kvorum/dist/command-table.js",
  "features/kit/dist/command/flags.js",
);

/** Returns the subcommands that help lists, sorted by name. */
export function visibleSubcommands(command) {
  return (command.subcommands ?? [])
    .filter(({ isHidden }) => isHidden !== true)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}
