/** Help text for the v2 tool, its command groups and its commands. */

import type { V2Command } from "./command.ts";
import { globalOptions } from "./command-table.ts";
import type { OptionSpec } from "./options.ts";

export function toolHelp(commands: readonly V2Command[]): string {
  return (
    "NAME:\n   etcdctl - a client for the v2 API of etcd\n\n" +
    "USAGE:\n   ETCDCTL_API=2 etcdctl [global options] command [command options] [arguments...]\n\n" +
    `COMMANDS:\n${table(commands.map(({ name, help }) => [name, help]))}\n` +
    `GLOBAL OPTIONS:\n${optionTable(globalOptions)}`
  );
}

/** @param path - the full command name, including its parent groups. */
export function commandHelp(command: V2Command, path: string): string {
  const { help, usage = "", options = [], subcommands } = command;
  const title = `NAME:\n   etcdctl ${path} - ${help}\n\n`;
  if (subcommands !== undefined) {
    return `${title}USAGE:\n   etcdctl ${path} command [command options] [arguments...]\n\nCOMMANDS:\n${table(
      subcommands.map((sub) => [sub.name, sub.help]),
    )}`;
  }
  const line = ["etcdctl", path, ...(options.length > 0 ? ["[command options]"] : []), usage];
  const list = options.length === 0 ? "" : `\nOPTIONS:\n${optionTable(options)}`;
  return `${title}USAGE:\n   ${line.join(" ").trimEnd()}\n${list}`;
}

function optionTable(options: readonly OptionSpec[]): string {
  return table(
    options.map(({ name, aliases = [], kind, help }) => [
      [name, ...aliases]
        .map((text) => `${text.length === 1 ? "-" : "--"}${text}`)
        .join(", ")
        .concat(kind === "flag" ? "" : " value"),
      help,
    ]),
  );
}

function table(rows: readonly (readonly [string, string])[]): string {
  const width = Math.max(...rows.map(([left]) => left.length));
  return rows.map(([left, right]) => `   ${left.padEnd(width)}  ${right}\n`).join("");
}
