/**
 * Runs the v2 etcdctl on the given arguments and returns an exit code. It uses the syntax, messages
 * and exit codes of etcd 2, which existing scripts rely on.
 */

import type { Terminal } from "@kvorum/command-kit";
import { ETCD_VERSION, surplusProblem } from "@kvorum/command-kit";
import type { V2Command } from "./command.ts";
import { commands, globalOptions } from "./command-table.ts";
import { ExitCode, Failure, keyFailure, plainFailure } from "./failures.ts";
import { commandHelp, toolHelp } from "./help.ts";
import { OptionError, type OptionSpec, Options } from "./options.ts";
import { openSession } from "./session.ts";

/** The exit code that etcd 2's CLI framework uses for an unknown command. */
const UNKNOWN_COMMAND = 3;
const FORMATS = ["simple", "extended", "json"];

export const helpOption: OptionSpec = {
  name: "help",
  aliases: ["h"],
  kind: "flag",
  help: "show help",
};
const versionOption: OptionSpec = {
  name: "version",
  aliases: ["v"],
  kind: "flag",
  help: "print the version",
};

/** Runs a v2 command line and returns its exit code. Never throws for user errors. */
export async function runV2(words: readonly string[], terminal: Terminal): Promise<number> {
  const globals = new Options([...globalOptions, helpOption, versionOption]);
  let rest: readonly string[];
  try {
    rest = globals.parse(words, "leading");
  } catch (error) {
    return reject(terminal, error, { prefix: "Incorrect Usage.", help: toolHelp(commands) });
  }
  if (globals.flag("version")) {
    terminal.writeOut(`etcdctl version: ${ETCD_VERSION}\nAPI version: 2\n`);
    return ExitCode.Success;
  }
  const isHelp = globals.flag("help") || rest.length === 0;
  if (isHelp || rest[0] === "help" || rest[0] === "h") {
    return showHelp(terminal, isHelp ? [] : rest.slice(1));
  }
  return await runCommand(terminal, globals, rest);
}

async function runCommand(
  terminal: Terminal,
  globals: Options,
  words: readonly string[],
): Promise<number> {
  let known = commands;
  const path: string[] = [];
  let rest = words;
  for (;;) {
    const name = rest[0];
    const command = known.find((candidate) => candidate.name === name);
    if (command === undefined) return noHelpTopic(terminal, name!);
    path.push(command.name);
    rest = rest.slice(1);
    if (command.subcommands === undefined) {
      return await execute(terminal, globals, { command, path: path.join(" "), words: rest });
    }
    if (rest.length === 0 || /^(help|h|--?help|-h)$/.test(rest[0]!)) {
      terminal.writeOut(commandHelp(command, path.join(" ")));
      return ExitCode.Success;
    }
    known = command.subcommands;
  }
}

async function execute(
  terminal: Terminal,
  globals: Options,
  { command, path, words }: { command: V2Command; path: string; words: readonly string[] },
): Promise<number> {
  const options = new Options([...(command.options ?? []), helpOption]);
  let args: readonly string[];
  try {
    args = options.parse(words, command.hasInnerCommand === true ? "leading" : "anywhere");
  } catch (error) {
    return reject(terminal, error, {
      prefix: "Incorrect Usage:",
      help: commandHelp(command, path),
    });
  }
  if (options.flag("help")) {
    terminal.writeOut(commandHelp(command, path));
    return ExitCode.Success;
  }
  try {
    // Subcommands reject a surplus themselves, with etcd's messages.
    const problem = path === command.name ? surplusProblem(command.usage, args, words) : null;
    if (problem !== null) throw keyFailure(ExitCode.BadArguments, problem);
    const format = globals.text("output");
    if (!FORMATS.includes(format)) throw plainFailure(`Unsupported output format: ${format}`);
    const run = await command.load!();
    return await run({ session: await openSession(globals, terminal), globals, options, args });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    terminal.writeError(error.message);
    return error.exitCode;
  }
}

function showHelp(terminal: Terminal, words: readonly string[]): number {
  let known: readonly V2Command[] = commands;
  let text = toolHelp(commands);
  for (let i = 0; i < words.length; i++) {
    const command = known.find(({ name }) => name === words[i]);
    if (command === undefined) return noHelpTopic(terminal, words[i]!);
    text = commandHelp(command, words.slice(0, i + 1).join(" "));
    known = command.subcommands ?? [];
  }
  terminal.writeOut(text);
  return ExitCode.Success;
}

function noHelpTopic(terminal: Terminal, name: string): number {
  terminal.writeError(`No help topic for '${name}'\n`);
  return UNKNOWN_COMMAND;
}

function reject(
  terminal: Terminal,
  error: unknown,
  { prefix, help }: { prefix: string; help: string },
): number {
  if (!(error instanceof OptionError)) throw error;
  terminal.writeOut(`${prefix} ${error.message}\n\n${help}`);
  terminal.writeError(`${error.message}\n`);
  return ExitCode.BadArguments;
}
