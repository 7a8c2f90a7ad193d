// The reference pages of the commands: docs/reference/flags.md and docs/reference/commands.

import { isDeepStrictEqual } from "node:util";
import {
  etcdctl,
  etcdctlV2,
  etcdutl,
  kvorum,
  memberFlags,
  proxies,
  visibleSubcommands,
} from "../command-tables.mjs";
import { describeFlag, flagTable } from "./flag-tables.mjs";
import { blocks, escaped, NOTICE } from "./markdown.mjs";

export function commandPages() {
  return {
    "docs/reference/flags.md": flagsPage(),
    "docs/reference/commands/etcdctl.md": toolPage(
      etcdctl,
      `Sends requests to a cluster. Each global flag has an environment variable: \`--endpoints\` is \`ETCDCTL_ENDPOINTS\`.
The flag takes precedence. The [v2 commands](etcdctl-v2.md) have a separate page.`,
    ),
    "docs/reference/commands/etcdctl-v2.md": v2Page(),
    "docs/reference/commands/etcdutl.md": toolPage(
      etcdutl,
      "Works offline, on snapshot files and on the data directory of a stopped member.",
    ),
    "docs/reference/commands/kvorum.md": toolPage(
      kvorum,
      "Runs the commands that Kvorum adds to etcd's. The global flags read etcdctl's `ETCDCTL_*` variables.",
      { sharesWith: etcdctl },
    ),
  };
}

function flagsPage() {
  const proxyCommands = visibleSubcommands(proxies).flatMap((proxy) =>
    entries(proxy, `etcd ${proxy.name}`),
  );
  return blocks(
    "# Flags",
    NOTICE,
    `These are the flags of \`etcd\`. A member also reads them from [environment variables or a file](../start/configuration.md); the
two proxy commands do not. [etcdctl](commands/etcdctl.md), [etcdutl](commands/etcdutl.md) and
[kvorum](commands/kvorum.md) have separate pages.`,
    ...[...memberFlags].map(([group, flags]) => blocks(`## ${group}`, flagTable(flags))),
    ...proxyCommands.map(section),
  );
}

function toolPage({ root, globalFlags }, introduction, { title = root.name, sharesWith } = {}) {
  const other = sharesWith && {
    flags: sharesWith.globalFlags.map(describeFlag),
    link: `[${sharesWith.root.name}](${sharesWith.root.name}.md#global-flags)`,
  };
  const index = visibleSubcommands(root).map(({ name }) => `[${name}](#${root.name}-${name})`);
  return blocks(
    `# ${title}`,
    NOTICE,
    introduction,
    `Commands: ${index.join(", ")}.`,
    "## Global flags",
    ...flagBlocks(globalFlags.map(describeFlag), other ? [other] : []),
    ...entries(root, root.name).map(section),
  );
}

/** Converts the v2 tables, which have their own types, to those of the command kit. */
function v2Page() {
  const flagOf = ({ name, aliases, initial = "", help }) => ({
    name,
    aliases,
    defaultValue: initial,
    usage: help,
  });
  const commandOf = ({ name, usage, help, options = [], subcommands }) => ({
    name,
    positionals: usage,
    summary: help[0].toUpperCase() + help.slice(1),
    flags: options.map(flagOf),
    subcommands: subcommands?.map(commandOf),
  });
  const root = { name: "etcdctl", subcommands: etcdctlV2.commands.map(commandOf) };
  return toolPage(
    { root, globalFlags: etcdctlV2.globalOptions.map(flagOf) },
    `\`etcdctl\` uses the [v2 API](../../develop/v2.md) if \`ETCDCTL_API=2\` is set, or if the command or an option exists only on this page. Global
flags go before the command.`,
    { title: "etcdctl for the v2 API" },
  );
}

/** Lists the commands below `parent`, depth first, each with its full name. */
function entries(parent, parentName, depth = 1) {
  return visibleSubcommands(parent).flatMap((command) => {
    const name = `${parentName} ${command.name}`;
    return [{ command, name, depth }, ...entries(command, name, depth + 1)];
  });
}

/** A link replaces this many rows or more, if an earlier command on the page has the same ones. */
const MIN_SHARED_FLAGS = 4;

const flagsOf = ({ groupFlags = [], flags = [] }) => [...groupFlags, ...flags].map(describeFlag);

function flagBlocks(flags, earlier) {
  for (const { flags: known, link } of earlier) {
    const shared = flags.filter((flag) => known.some((one) => isDeepStrictEqual(one, flag)));
    if (shared.length < MIN_SHARED_FLAGS) continue;
    return [
      flagTable(flags.filter((flag) => !shared.includes(flag))),
      `Flags shared with ${link}: ${shared.map(({ name }) => `\`--${name}\``).join(", ")}.`,
    ];
  }
  return [flagTable(flags)];
}

function section({ command, name, depth }, index, all) {
  const { summary, positionals, notes, groupFlags = [] } = command;
  const earlier = all.slice(0, index).map((other) => ({
    flags: flagsOf(other.command),
    link: `[${other.name}](#${other.name.replaceAll(" ", "-")})`,
  }));
  return blocks(
    `${"#".repeat(depth + 1)} ${name}`,
    `${escaped(summary)}.${groupFlags.length === 0 ? "" : " Every subcommand takes these flags:"}`,
    positionals ? `\`\`\`text\n${name} ${positionals}\n\`\`\`` : "",
    ...flagBlocks(flagsOf(command), earlier),
    notes === undefined ? "" : formatNotes(notes),
  );
}

/** Notes with indented lines, such as examples, keep their layout. */
function formatNotes(notes) {
  return /^[ \t]/m.test(notes) ? `\`\`\`text\n${notes}\n\`\`\`` : escaped(notes);
}
