/**
 * ETCD_* variables: one for every flag, of any generation. A flag on the command line wins over its
 * variable, with a warning; so does an unknown variable get one. docs/spec/etcd-command.md 4.2.
 */

import { quoteText, ValueError, withoutUrlPasswords } from "@kvorum/base";
import type { Notice, SettingsDraft } from "./draft.ts";
import { environmentName, flagNames, secretFlags } from "./flags.ts";
import { olderFlags } from "./older-flags.ts";

export interface Environment {
  readonly [name: string]: string | undefined;
}

export interface EnvironmentResult {
  /** In the order to be logged. */
  readonly notices: readonly Notice[];
  /** A value that does not parse: the start fails with this text. */
  readonly error: string | null;
}

/** Variables of others that share the prefix and are not for the log, such as a root password. */
const secretName = /PASSWORD|SECRET|TOKEN|CREDENTIAL/;

/** Applies the variables to a draft that holds the command line already. */
export function applyEnvironment(
  draft: SettingsDraft,
  environment: Environment,
): EnvironmentResult {
  const notices: Notice[] = [];
  // Most starts have none of them, and a look at each possible one takes milliseconds.
  const given = Object.keys(environment).filter((name) => name.startsWith("ETCD_"));
  if (given.length === 0) return { notices, error: null };
  const flagOf = new Map<string, string>();
  for (const flag of [
    ...flagNames,
    ...olderFlags.keys(),
    ...Object.keys(draft.extensionFlags),
  ].sort()) {
    flagOf.set(environmentName(flag), flag);
  }
  const version = environment["ETCD_VERSION"];
  if (version !== undefined && version !== "") {
    notices.push({
      level: "warn",
      message: "cannot set special environment variable",
      fields: { key: "ETCD_VERSION", value: version },
    });
  }
  const givenFlags = new Set([...flagOf.values()].filter((flag) => draft.isSet(flag)));
  let error: string | null = null;
  for (const [name, flag] of flagOf) {
    const value = environment[name];
    if (value === undefined || value === "" || name === "ETCD_VERSION") continue;
    if (givenFlags.has(flag)) continue;
    try {
      draft.setText(flag, value);
    } catch (cause) {
      if (!(cause instanceof ValueError)) throw cause;
      error = `invalid value ${quoteText(withoutUrlPasswords(value))} for ${name}: ${cause.message}`;
    }
    notices.push({
      level: "info",
      message: "recognized and used environment variable",
      fields: {
        "variable-name": name,
        "variable-value": secretFlags.has(flag) ? "***" : withoutUrlPasswords(value),
      },
    });
  }
  for (const name of given) {
    const value = environment[name];
    if (value === undefined || name === "ETCD_VERSION") continue;
    const flag = flagOf.get(name);
    if (flag === undefined) {
      notices.push({
        level: "warn",
        message: "unrecognized environment variable",
        fields: {
          "environment-variable": `${name}=${secretName.test(name) ? "***" : withoutUrlPasswords(value)}`,
        },
      });
    } else if (givenFlags.has(flag) && value !== "") {
      notices.push({
        level: "warn",
        message: "environment variable is shadowed by the command-line flag, which is used",
        fields: { "environment-variable": name },
      });
    }
  }
  return { notices, error };
}
