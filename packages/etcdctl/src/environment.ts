/**
 * Flags from the environment: `ETCDCTL_` and the flag's name in capitals. A flag on the command
 * line wins over its variable; a value that does not parse is dropped without a word and leaves the
 * type's zero value (docs/spec/etcdctl.md 3). Only the command timeout keeps its default, with a warning:
 * etcd's own `get` and `put` do not look at that variable, and no time at all would fail every command.
 */

import { ValueError } from "@kvorum/base";
import type { CommandCall, FlagSpec } from "@kvorum/command-line";
import { logLine } from "./log-line.ts";

const PREFIX = "ETCDCTL_";
/** Chooses between the tools of the v3 and v2 API; older scripts set it. */
export const API_VARIABLE = "ETCDCTL_API";

export function variableName(flag: FlagSpec): string {
  return PREFIX + flag.name.toUpperCase().replaceAll("-", "_");
}

/** Gives the flags that the command line leaves out what their variables say. */
export function applyEnvironment(call: CommandCall, knownVariables: readonly string[] = []): void {
  const { flags, terminal } = call;
  const used = new Set<string>([API_VARIABLE]);
  const warn = (message: string, variable: string, more: { readonly error?: string } = {}): void =>
    terminal.writeError(
      logLine(terminal, {
        level: "warn",
        caller: "etcdctl/environment.ts",
        message,
        fields: { "environment-variable": variable, ...more },
      }),
    );
  for (const flag of call.inheritedFlags) {
    const name = variableName(flag);
    if (flags.isChanged(flag.name)) {
      used.add(name);
      continue;
    }
    const value = terminal.env[name];
    if (value === undefined || value === "") continue;
    used.add(name);
    try {
      flags.set(flag, value);
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      if (flag.name !== "command-timeout") continue;
      flags.reset(flag);
      warn("ignoring invalid environment variable", `${name}=${value}`, { error: error.message });
    }
  }
  for (const name of knownVariables) if (terminal.env[name]) used.add(name);
  for (const name of terminal.envNames) {
    if (!name.startsWith(PREFIX) || used.has(name)) continue;
    warn("unrecognized environment variable", `${name}=${terminal.env[name] ?? ""}`);
  }
}
