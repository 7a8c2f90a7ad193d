/** Validates a configuration file for another host: it reads no other file and binds no port. */

import { ValueError } from "@kvorum/base";
import { checkSettings } from "../config/check-settings.ts";
import { parseConfigFile } from "../config/config-file.ts";
import { ConfigFileError } from "../config/config-file-error.ts";
import { SettingsDraft } from "../config/draft.ts";
import { flagNames, isFlagName } from "../config/flags.ts";
import { ineffectiveRejection, misspellingsOf } from "../config/ineffective-settings.ts";
import { readLogSettings } from "../config/log-settings.ts";
import { toServerConfig } from "../config/server-config.ts";
import { startRejection } from "../config/start-checks.ts";
import { unsupportedRejection } from "../config/unsupported.ts";
import type { Extension } from "../extensions/extension.ts";
import { flagsOf, settingsOf, validateExtensions } from "../extensions/settings.ts";

/** Returns why `name` is not a current flag of a member, or null if it is one. */
export function flagNameRejection(name: string, extensions: readonly Extension[]): string | null {
  const extensionFlags = flagsOf(extensions);
  if (isFlagName(name) || Object.hasOwn(extensionFlags, name)) return null;
  if (SettingsDraft.kindOf(name) !== null) return "the flag is from an earlier release of etcd";
  const meant = misspellingsOf([...flagNames, ...Object.keys(extensionFlags)])(name);
  return `etcd has no such flag${meant === null ? "" : `; did you mean ${meant}?`}`;
}

/** Returns why a member would not start with this configuration file, or null. */
export function configFileRejection(text: string, extensions: readonly Extension[]): string | null {
  let draft: SettingsDraft;
  try {
    draft = parseConfigFile(text, flagsOf(extensions));
    draft.settle();
  } catch (error) {
    if (error instanceof ConfigFileError || error instanceof ValueError) return error.message;
    throw error;
  }
  const { settings } = draft;
  const log = readLogSettings(settings);
  const ignoreWarning = () => {};
  const rejection =
    log.badLevel ??
    log.rejection ??
    checkSettings({ settings, advertiseDropped: false }, ignoreWarning);
  if (rejection !== null) return rejection;
  const config = {
    ...toServerConfig(settings, (flag) => draft.isSet(flag)),
    extensionFlags: draft.extensionValues,
  };
  return (
    startRejection(config)?.rejection ??
    unsupportedRejection(settings, draft.older) ??
    validateExtensions(extensions, config, draft.extensionVariables, ignoreWarning) ??
    ineffectiveRejection(draft.ineffective, draft, (flag, extensionFlags) =>
      extensions.some(
        (one) => flag in one.flags && one.isEnabled(settingsOf(one, { ...config, extensionFlags })),
      ),
    )
  );
}
