/**
 * Help and usage output. The wording is specific to Kvorum, but the text goes to the same stream
 * (stdout or stderr) as in etcdctl.
 */

import { formatDuration } from "@kvorum/base";
import type { Command } from "./command.ts";
import type { FlagSpec } from "./flags.ts";
import { helpFlag } from "./help-flag.ts";

const OPTIONS_HINT =
  'Use "etcdctl options" for a list of global command-line options (applies to all commands).\n';

/** Returns the full help for a command. `path` lists the commands from the root down to it. */
export function helpText(path: readonly Command[]): string {
  return `${commandHelp(path)}\n${OPTIONS_HINT}`;
}

/** Returns the help for a command, without the hint about global options. */
export function commandHelp(path: readonly Command[]): string {
  const command = path[path.length - 1]!;
  const name = pathName(path.slice(1)) || command.name;
  const notes =
    command.notes === undefined ? "" : `\nNOTES:\n${command.notes.replace(/^/gm, "\t")}\n`;
  return `NAME:\n\t${name} - ${command.summary}\n\n${body(path)}${notes}`;
}

/** The `Usage:` block that follows a flag error. */
export function usageText(path: readonly Command[]): string {
  return `Usage:\n${usageLines(path)}${flagsBlock(path)}`;
}

/** Returns the output of the `options` command. */
export function optionsText(globalFlags: readonly FlagSpec[]): string {
  return `The following options can be passed to any command:\n\n${flagLines(globalFlags)}`;
}

export function pathName(path: readonly Command[]): string {
  return path.map((command) => command.name).join(" ");
}

function body(path: readonly Command[]): string {
  return `USAGE:\n${usageLines(path)}${commandsBlock(path)}${flagsBlock(path)}`;
}

function usageLines(path: readonly Command[]): string {
  const command = path[path.length - 1]!;
  const name = pathName(path);
  if (command.subcommands !== undefined) return `\t${name} <command> [flags]\n`;
  const positionals = command.positionals === undefined ? "" : ` ${command.positionals}`;
  return `\t${name}${positionals} [flags]\n`;
}

function commandsBlock(path: readonly Command[]): string {
  const lines = (path[path.length - 1]!.subcommands ?? [])
    .filter((command) => command.isHidden !== true)
    .flatMap(({ name, summary, section, subcommands }) =>
      path.length > 1 || subcommands === undefined
        ? [{ name, summary, section }]
        : subcommands.map((sub) => ({
            name: `${name} ${sub.name}`,
            summary: sub.summary,
            section,
          })),
    );
  if (lines.length === 0) return "";
  const width = Math.max(...lines.map(({ name }) => name.length));
  const blocks = [...new Set(lines.map(({ section }) => section))].map((heading) => {
    const listed = lines.filter(({ section }) => section === heading);
    if (heading === undefined) listed.sort((a, b) => (a.name < b.name ? -1 : 1));
    const rows = listed.map(({ name, summary }) => `\t${name.padEnd(width)}  ${summary}\n`);
    return (heading === undefined ? "" : `  ${heading}:\n`) + rows.join("");
  });
  return `\nCOMMANDS:\n${blocks.join("\n")}`;
}

function flagsBlock(path: readonly Command[]): string {
  const flags = [...path.flatMap((command) => command.groupFlags ?? [])];
  flags.push(...(path[path.length - 1]!.flags ?? []), helpFlag);
  return `\nFlags:\n${flagLines(flags)}`;
}

function flagLines(flags: readonly FlagSpec[]): string {
  const rows = [...flags]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((flag) => {
      const short = flag.shorthand === undefined ? "    " : `-${flag.shorthand}, `;
      return [`${short}--${flag.name}${defaultText(flag)}`, flag.usage] as const;
    });
  const width = Math.max(...rows.map(([left]) => left.length));
  return rows.map(([left, usage]) => `  ${left.padEnd(width)}  ${usage}\n`).join("");
}

/** Formats the default value that follows a flag's name in flag lists. */
export function defaultText(flag: FlagSpec): string {
  const value = flag.defaultValue;
  if (typeof value === "object") return `=[${value.join(",")}]`;
  if (typeof value === "string") return `=${JSON.stringify(value)}`;
  if (typeof value === "boolean") return value ? "=true" : "[=false]";
  return `=${flag.type === "duration" ? formatDuration(value) : value}`;
}
