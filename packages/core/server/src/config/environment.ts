/**
 * ETCD_* environment variables, one for each current or legacy flag. A command-line flag takes
 * precedence over its variable. Shadowed and unknown variables produce a warning.
 * docs/spec/etcd-command.md 4.2.
 */

import { quoteText, ValueError, withoutUrlPasswords } from "@kvorum/base";
import type { IneffectiveSetting, Notice, SettingsDraft } from "./draft.ts";
import { environmentName, flagNames, type SettingName, secretFlags } from "./flags.ts";
import { isOwnSetting, misspellingsOf, settingOf } from "./ineffective-settings.ts";
import { olderFlags } from "./older-flags.ts";

export interface Environment {
  readonly [name: string]: string | undefined;
}

export interface EnvironmentResult {
  /** Messages in the order in which to log them. */
  readonly notices: readonly Notice[];
  /** Set if a value fails to parse. Startup then fails with this message. */
  readonly error: string | null;
}

/**
 * Matches ETCD_* variables that belong to other tools and may hold secrets, such as a root
 * password. Their values must not be logged.
 */
const secretName = /PASSWORD|SECRET|TOKEN|CREDENTIAL/;

/** The data directory that etcd.service sets, together with ETCD_NAME. */
const UNIT_DATA_DIR = "/var/lib/etcd/default";

/**
 * Returns the names of the flags and variables that a configuration file makes ineffective.
 * @param draft - holds only the command-line flags
 */
export function ignoredSettings(draft: SettingsDraft, environment: Environment): string[] {
  const flags = [...flagNames, ...olderFlags.keys()]
    .filter((flag) => flag !== "config-file" && flag !== "version" && !isOwnSetting(draft, flag))
    .sort();
  const ofUnit =
    environment["ETCD_DATA_DIR"] === UNIT_DATA_DIR ? ["ETCD_DATA_DIR", "ETCD_NAME"] : [];
  const variables = flags
    .map(environmentName)
    .filter((name) => environment[name] && !ofUnit.includes(name));
  return [...flags.filter((flag) => draft.isSet(flag)).map((flag) => `--${flag}`), ...variables];
}

/**
 * Returns the flags and variables that are ignored because a configuration file is used.
 * @param draft - holds only the command-line flags
 */
export function settingsBesideFile(
  draft: SettingsDraft,
  environment: Environment,
): IneffectiveSetting[] {
  return flagNames.flatMap((setting) => {
    const written = environment[environmentName(setting)];
    if (isOwnSetting(draft, setting) || (!draft.isSet(setting) && !written)) return [];
    const [source, value] = draft.isSet(setting)
      ? [`--${setting}`, { parsed: settingOf(draft, setting) }]
      : [environmentName(setting), { written }];
    const problem = `${source} is ignored because of the configuration file: remove it, or set ${setting} in the file`;
    return [{ setting, value, problem }];
  });
}

/**
 * Adds Kvorum's own flags and variables to the settings of a configuration file. Go etcd lacks them,
 * so no existing deployment relies on their being ignored. One that the file also sets is recorded
 * as ineffective, which stops the member if the values differ.
 * @param beside - holds the command-line flags, and receives the variables
 */
export function applyOwnSettings(
  file: SettingsDraft,
  beside: SettingsDraft,
  environment: Environment,
): EnvironmentResult {
  const own = [...flagNames, ...Object.keys(beside.extensionFlags)].filter((name) =>
    isOwnSetting(beside, name),
  );
  const givenFlags = new Set(own.filter((name) => beside.isSet(name)));
  const variables = own.map(environmentName).map((name) => [name, environment[name]] as const);
  const result = applyEnvironment(beside, Object.fromEntries(variables));
  for (const setting of own) {
    const parseError = beside.extensionVariables.get(setting) ?? null;
    if (!beside.isSet(setting) && parseError === null) continue;
    const parsed = settingOf(beside, setting);
    if (!file.isSet(setting)) {
      if (parseError === null) file.setValue(setting as SettingName, parsed as never);
      // Like a variable, a leftover flag of a disabled feature only causes a warning.
      if (Object.hasOwn(file.extensionFlags, setting))
        file.extensionVariables.set(setting, parseError);
    } else if (parseError === null) {
      const source = givenFlags.has(setting) ? `--${setting}` : environmentName(setting);
      const problem = `${source} differs from ${setting} in the configuration file: remove one of them`;
      file.ineffective.push({ setting, value: { parsed }, problem });
    }
  }
  return result;
}

/** Returns the variables that misspell a flag's variable, or that another product uses for it. */
export function misnamedVariables(
  draft: SettingsDraft,
  environment: Environment,
): IneffectiveSetting[] {
  const given = Object.entries(environment).filter(([name]) => name.startsWith("ETCD_"));
  if (given.length === 0) return [];
  const flags = [...flagNames, ...olderFlags.keys(), ...Object.keys(draft.extensionFlags)];
  const meantBy = misspellingsOf(flags);
  return given.flatMap(([name, written = ""]) => {
    // Bitnami's image enables authentication with this variable.
    if (name === "ETCD_ROOT_PASSWORD" && draft.settings["root-password-file"] === "") {
      const problem = `${name} does not enable authentication: remove it, or use --root-password-file`;
      return [{ setting: "root-password-file", value: { written }, problem }];
    }
    const setting = meantBy(name);
    if (setting === null || environmentName(setting) === name) return [];
    const problem = `${name} has no effect: remove it, or rename it to ${environmentName(setting)}`;
    return [{ setting, value: { written }, problem }];
  });
}

/** Applies the environment variables to a draft that already holds the command-line flags. */
export function applyEnvironment(
  draft: SettingsDraft,
  environment: Environment,
): EnvironmentResult {
  const notices: Notice[] = [];
  // Usually no ETCD_* variables are set, and looking up every possible name takes milliseconds.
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
    const isExtension = Object.hasOwn(draft.extensionFlags, flag);
    if (isExtension) draft.extensionVariables.set(flag, null);
    try {
      draft.setText(flag, value);
    } catch (cause) {
      if (!(cause instanceof ValueError)) throw cause;
      const message = `invalid value ${quoteText(withoutUrlPasswords(value))} for ${name}: ${cause.message}`;
      if (isExtension) {
        // Whether this is fatal depends on whether the extension is enabled.
        draft.extensionVariables.set(flag, message);
        continue;
      }
      error = message;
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
        message: "environment variable is overridden by the command-line flag",
        fields: { "environment-variable": name },
      });
    }
  }
  return { notices, error };
}
