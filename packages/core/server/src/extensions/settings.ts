/** Derives an extension's settings from the server's configuration. */

import type { FlagTable } from "../config/flags.ts";
import type { ServerConfig } from "../config/server-config.ts";
import type { Extension, ExtensionSettings } from "./extension.ts";

export function flagsOf(extensions: readonly Extension[]): FlagTable {
  return Object.fromEntries(extensions.flatMap(({ flags }) => Object.entries(flags)));
}

export function settingsOf({ flags }: Extension, config: ServerConfig): ExtensionSettings {
  const given = config.extensionFlags ?? {};
  const values = Object.entries(flags).map(([name, spec]) => [name, given[name] ?? spec.initial]);
  return { flags: Object.fromEntries(values), isSet: (name) => name in given, config };
}

/**
 * Returns the first error in the settings of `extensions`, or null. Go etcd ignores the variables
 * of extensions, so other software may use the same names. An error that a variable causes in a
 * disabled extension is therefore passed to `warn` instead.
 * @param variables - the flags that have an environment variable, each with its parse error or null
 */
export function validateExtensions(
  extensions: readonly Extension[],
  config: ServerConfig,
  variables: ReadonlyMap<string, string | null>,
  warn: (extension: string, error: string) => void,
): string | null {
  const explicit = Object.entries(config.extensionFlags ?? {}).filter(
    ([flag]) => !variables.has(flag),
  );
  const withoutVariables = { ...config, extensionFlags: Object.fromEntries(explicit) };
  for (const extension of extensions) {
    const settings = settingsOf(extension, config);
    const parseErrors = Object.keys(extension.flags).flatMap((flag) => variables.get(flag) ?? []);
    const error = parseErrors[0] ?? extension.validate?.(settings) ?? null;
    if (error === null) continue;
    // If ETCD_JOIN were ignored, the member would start a new cluster instead of joining one.
    const choosesCluster = extension.hasMembershipHooks === true && variables.has(extension.name);
    if (choosesCluster || extension.isEnabled(settings)) return error;
    const flagError = extension.validate?.(settingsOf(extension, withoutVariables)) ?? null;
    if (flagError !== null) return flagError;
    for (const one of new Set([error, ...parseErrors])) warn(extension.name, one);
  }
  return null;
}
