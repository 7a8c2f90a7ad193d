// node man-pages.mjs FOLDER: generates the commands' man pages from the same tables as their --help
// output. Requires a build.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  defaultText,
  etcdctl,
  etcdutl,
  kvorum,
  memberFlags,
  proxies,
  variableName,
  visibleSubcommands,
} from "../command-tables.mjs";
import { root } from "../workspaces.mjs";
import { releaseTime } from "./tar.mjs";

const pages = { etcd: etcdPage, etcdctl: etcdctlPage, etcdutl: etcdutlPage, kvorum: kvorumPage };
const folder = process.argv[2];
for (const [name, write] of Object.entries(pages)) {
  writeFileSync(join(folder, `${name}.1`), write());
}

function etcdPage() {
  const flags = [...memberFlags].flatMap(([group, described]) => [
    `.SS ${roff(group)}`,
    ...described.flatMap(({ name, defaultValue, meaning, variable }) =>
      entry(`--${name} '${defaultValue}'`, `${meaning} [${variable}]`),
    ),
  ]);
  return page("etcd", "a durable, linearizable key-value store", [
    section("SYNOPSIS"),
    ...synopsis(["etcd [flags]", "etcd gateway start [flags]", "etcd grpc-proxy start [flags]"]),
    section("DESCRIPTION"),
    "Runs one member of a cluster, until SIGTERM or SIGINT.",
    "Without flags it serves clients on localhost:2379 and keeps its data in default.etcd.",
    "Each flag has an environment variable, shown in brackets. The flag takes precedence.",
    "With \\fB\\-\\-config\\-file\\fP, only Kvorum's own flags and variables also apply.",
    section("FLAGS"),
    ...flags,
    section("PROXIES"),
    ...commands(proxies, "etcd"),
    ...seeAlso("etcdctl", "etcdutl"),
  ]);
}

function etcdctlPage() {
  const exitCodes = [
    ["0", "success"],
    ["1", "the command failed"],
    ["2", "no connection"],
    ["3", "invalid input"],
    ["4", "unsupported feature"],
    ["5", "interrupted"],
    ["6", "input or output failed"],
    ["128", "wrong arguments"],
  ];
  return page("etcdctl", "the command-line client of etcd", [
    section("SYNOPSIS"),
    ...synopsis(["etcdctl <command> [flags]"]),
    section("COMMANDS"),
    ...commands(etcdctl.root, "etcdctl"),
    section("GLOBAL FLAGS"),
    "A flag takes precedence over its environment variable.",
    ...etcdctl.globalFlags.flatMap((flag) => flagEntry(flag, ` [${variableName(flag)}]`)),
    section("EXIT STATUS"),
    ...exitCodes.flatMap(([code, meaning]) => entry(code, meaning)),
    ...seeAlso("etcd", "etcdutl"),
  ]);
}

function etcdutlPage() {
  return page("etcdutl", "works on data directories and snapshots of etcd", [
    section("SYNOPSIS"),
    ...synopsis(["etcdutl <command> [flags]"]),
    section("DESCRIPTION"),
    "Works offline. Stop a member before working on its data directory.",
    section("COMMANDS"),
    ...commands(etcdutl.root, "etcdutl"),
    section("GLOBAL FLAGS"),
    ...etcdutl.globalFlags.flatMap((flag) => flagEntry(flag)),
    ...seeAlso("etcd", "etcdctl"),
  ]);
}

function kvorumPage() {
  return page("kvorum", kvorum.root.summary, [
    section("SYNOPSIS"),
    ...synopsis(["kvorum <command> [flags]"]),
    section("COMMANDS"),
    ...commands(kvorum.root, "kvorum"),
    section("GLOBAL FLAGS"),
    "These are the flags and environment variables of etcdctl. A flag takes precedence.",
    ...kvorum.globalFlags.flatMap((flag) => flagEntry(flag, ` [${variableName(flag)}]`)),
    ...seeAlso("etcd", "etcdctl", "etcdutl"),
  ]);
}

function page(name, summary, lines) {
  const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const date = new Date(Number(releaseTime()) * 1000).toISOString().slice(0, 10);
  const head = [`.TH ${name.toUpperCase()} 1 ${date} "Kvorum ${version}"`, ".nh", ".ad l"];
  return `${[...head, section("NAME"), `${name} \\- ${roff(summary)}`, ...lines].join("\n")}\n`;
}

/** Returns the roff lines for the subcommands of `command`, sorted by name, each with its flags. */
function commands(command, name) {
  return visibleSubcommands(command).flatMap((sub) => {
    const path = `${name} ${sub.name}`;
    if (sub.subcommands !== undefined) {
      const shared = (sub.groupFlags ?? []).flatMap((flag) => flagEntry(flag));
      const heading = shared.length === 0 ? [] : [`.SS ${roff(path)}`, roff(sub.summary)];
      return [...heading, ...shared, ...commands(sub, path)];
    }
    const usage = sub.positionals === undefined ? path : `${path} ${sub.positionals}`;
    const flags = [...(sub.flags ?? [])].sort((a, b) => (a.name < b.name ? -1 : 1));
    return [`.SS ${roff(usage)}`, roff(sub.summary), ...flags.flatMap((f) => flagEntry(f))];
  });
}

function flagEntry(flag, remark = "") {
  const short = flag.shorthand === undefined ? "" : `-${flag.shorthand}, `;
  return entry(`${short}--${flag.name}${defaultText(flag)}`, `${flag.usage}${remark}`);
}

function entry(term, text) {
  return [".TP", `\\fB${roff(term)}\\fP`, roff(text)];
}

function synopsis(lines) {
  return lines.flatMap((line, index) => [...(index === 0 ? [] : [".br"]), roff(line)]);
}

function seeAlso(...names) {
  const pages = names.map((name) => `\\fB${name}\\fP(1)`);
  return [section("SEE ALSO"), pages.join(", ")];
}

function section(title) {
  return `.SH ${title}`;
}

/** Escapes the characters that roff would interpret. */
function roff(text) {
  const special = {
    "\\": "\\e",
    "-": "\\-",
    "'": "\\(aq",
    "`": "\\(ga",
    "^": "\\(ha",
    "~": "\\(ti",
  };
  return text.replace(/[\\'`^~-]/g, (character) => special[character]).replace(/^\./, "\\&.");
}
