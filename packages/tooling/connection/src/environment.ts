/**
 * Reads flags from environment variables named `ETCDCTL_` plus the upper-case flag name. A flag on
 * the command line takes precedence over its variable. If a value cannot be parsed, the flag is
 * silently set to its type's zero value (docs/spec/etcdctl.md 3).
 *
 * The command timeout is an exception. If its variable cannot be parsed, the timeout keeps its
 * default and a warning is logged, because etcd's `get` and `put` ignore that variable and a zero
 * timeout would fail every command.
 */

import { ValueError } from "@kvorum/base";
import type { CommandCall, FlagSpec } from "@kvorum/command-kit";
import { logLine } from "@kvorum/command-kit";
import { API_VARIABLE } from "./global-flags.ts";

const PREFIX = "ETCDCTL_";

export function variableName(flag: FlagSpec): string {
  return PREFIX + flag.name.toUpperCase().replaceAll("-", "_");
}

/** Sets the flags that are absent from the command line from their environment variables. */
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
