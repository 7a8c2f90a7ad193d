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

/** Returns the first error in the settings of `extensions`, or null. */
export function validateExtensions(
  extensions: readonly Extension[],
  config: ServerConfig,
): string | null {
  for (const extension of extensions) {
    const error = extension.validate?.(settingsOf(extension, config)) ?? null;
    if (error !== null) return error;
  }
  return null;
}
