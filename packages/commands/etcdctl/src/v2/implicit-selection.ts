/** Runs the v2 tool without ETCDCTL_API=2, if only that tool accepts a command line's options. */

import type { Command, Terminal, Tool } from "@kvorum/command-kit";
import type { V2Command } from "./command.ts";
import { commands, globalOptions } from "./command-table.ts";
import { ExitCode } from "./failures.ts";
import { OptionError, Options } from "./options.ts";
import { helpOption, runV2 } from "./run.ts";

/** The v2 options that the v3 tool has under another name. */
const V3_NAMES: { readonly [name: string]: string } = {
  endpoint: "endpoints",
  peers: "endpoints",
  output: "write-out",
  "cert-file": "cert",
  "key-file": "key",
  "ca-file": "cacert",
  username: "user",
  timeout: "dial-timeout",
  "total-timeout": "command-timeout",
  recursive: "prefix",
  "after-index": "rev",
  sort: "sort-by",
  quorum: "consistency",
  consistent: "consistency",
};

/** Returns the exit code, or undefined if the v2 tool does not accept `words` either. */
export async function runIfV2(
  v3: Tool,
  words: readonly string[],
  terminal: Terminal,
): Promise<number | undefined> {
  const line = parse(words);
  if (line === null) return undefined;
  const v3Spellings = spellingsOf(v3, line.path);
  const selecting = line.options.filter(([spelling]) => !v3Spellings.has(spelling));
  if (selecting.length === 0) return await runV2(words, terminal);

  const advice = selecting.map(([spelling, name]) => {
    const flag = `--${V3_NAMES[name] ?? name}`;
    return v3Spellings.has(flag) ? `use ${flag} instead of ${spelling}` : `omit ${spelling}`;
  });
  const notice = `${selecting[0]![0]} selects the v2 API, whose keys and users are separate from v3. For v3, ${advice.join(" and ")}. For v2, set ETCDCTL_API=2`;
  const isLikelyTypo = selecting.every(([, name]) => name === "endpoint");
  if (isLikelyTypo && line.path.join(" ") === "auth enable" && !line.isHelp) {
    terminal.writeError(`Error: authentication was not enabled. ${notice}.\n`);
    return ExitCode.BadArguments;
  }
  terminal.writeError(`Note: ${notice}, which silences this note.\n`);
  return await runV2(words, terminal);
}

/** Returns null unless the v2 tool has the command and all of the options in `words`. */
function parse(words: readonly string[]) {
  try {
    const globals = new Options(globalOptions);
    const rest = [...globals.parse(words, "leading")];
    const path: string[] = [];
    let command: V2Command | undefined;
    for (let known: typeof commands | undefined = commands; known; known = command.subcommands) {
      const word = rest.shift();
      command = known.find(({ name }) => name === word);
      if (command === undefined) return null;
      path.push(command.name);
    }
    const local = new Options([...(command?.options ?? []), helpOption]);
    if (local.parse(rest, "anywhere").some((word) => word.startsWith("-"))) return null;
    return {
      path,
      options: [...globals.spellings, ...local.spellings],
      isHelp: local.flag("help"),
    };
  } catch (error) {
    if (error instanceof OptionError) return null;
    throw error;
  }
}

/** Returns the flags that the tool accepts for the command at `path`, with their dashes. */
function spellingsOf({ root, globalFlags }: Tool, path: readonly string[]): ReadonlySet<string> {
  const command = path.reduce<Command | undefined>(
    (parent, word) => parent?.subcommands?.find(({ name }) => name === word),
    root,
  );
  const spellings = [...globalFlags, ...(command?.flags ?? [])].flatMap(({ name, shorthand }) =>
    shorthand === undefined ? [`--${name}`] : [`--${name}`, `-${shorthand}`],
  );
  return new Set([...spellings, "--help", "-h"]);
}
