// The tables from which the commands build their --help output, for the manual and the man pages.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { root } from "./workspaces.mjs";

export const importSource = (path) => import(pathToFileURL(join(root, "packages", path)).href);

async function tool(commandsFile, flagsFile) {
  const [{ root }, { globalFlags }] = await Promise.all(
    [commandsFile, flagsFile].map(importSource),
  );
  return { root, globalFlags };
}

const { extensions } = await importSource("features/registry/src/index.ts");
const { flagsOf } = await importSource("core/server/src/extensions/index.ts");
const { flagsByGroup } = await importSource("core/server/src/command/help.ts");

export const { defaultText } = await importSource("tooling/command-kit/src/help.ts");
export const { variableName } = await importSource("tooling/connection/src/environment.ts");
export const { featureGates } = await importSource("core/server/src/config/feature-gates.ts");

/** The flags of a member, including those of every feature, by the title of their group. */
export const memberFlags = flagsByGroup(flagsOf(extensions));
export const { root: proxies } = await importSource("commands/proxy/src/command/command-table.ts");
export const etcdctlV2 = await importSource("commands/etcdctl/src/v2/command-table.ts");
export const etcdctl = await tool(
  "commands/etcdctl/src/command-table.ts",
  "tooling/connection/src/global-flags.ts",
);
export const etcdutl = await tool(
  "commands/etcdutl/src/command-table.ts",
  "commands/etcdutl/src/global-flags.ts",
);
export const kvorum = await tool(
  "commands/kvorum/src/command-table.ts",
  "features/kit/src/command/flags.ts",
);

/** Returns the subcommands that help lists, sorted by name. */
export function visibleSubcommands(command) {
  return (command.subcommands ?? [])
    .filter(({ isHidden }) => isHidden !== true)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}
