/** Finds the settings that were edited in the members' folders, and that cluster.json lacks. */

import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { invalidInput } from "@kvorum/command-kit";
import { readText } from "../files/pem-files.ts";
import { settingsOfConfig } from "./config-text.ts";
import type { Inventory } from "./inventory.ts";
import { CONFIG_FILE } from "./layout.ts";
import { bracketed, isLoopback } from "./names.ts";
import {
  chosenSettings,
  DIR,
  homeOf,
  isMemberKey,
  isSameValue,
  type MemberLocation,
  mapText,
  type Settings,
  type SettingValue,
  sharedSettings,
  valueOn,
} from "./shared-settings.ts";

export interface MemberFile extends MemberLocation {
  readonly path: string;
  readonly text: string;
  readonly settings: Settings;
}

/** Skips a member whose folder was moved away. */
export function readMemberFiles(directory: string, inventory: Inventory): MemberFile[] {
  return inventory.members.flatMap((member) => {
    const path = join(directory, member.name, CONFIG_FILE);
    if (!existsSync(path)) return [];
    const text = readText(path);
    try {
      return [{ directory, inventory, member, path, text, settings: settingsOfConfig(text) }];
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw invalidInput(`cannot read the settings in ${path}: ${error.message}`);
    }
  });
}

/**
 * Returns the edits as shared settings.
 * @param decided - the keys that the command line decides
 * @throws CommandError if the members disagree. The message has no values, which may be secrets.
 */
export function handEdits(files: readonly MemberFile[], decided: ReadonlySet<string>): Settings {
  const expected = new Map(files.map((file) => [file, sharedSettings(file)]));
  const keys = files.flatMap((file) => Object.keys({ ...file.settings, ...expected.get(file) }));
  const edits = new Map<string, SettingValue>();
  const conflicts: string[] = [];
  for (const key of new Set(keys)) {
    if (isMemberKey(key) || decided.has(key)) continue;
    const edited = files.filter((file) => !isUnedited(key, file, expected.get(file)![key]));
    if (edited.length === 0) continue;
    // A member that lacks a stored setting was written before it was stored. Nothing can be lost.
    const isStored = Object.hasOwn(chosenSettings(files[0]!.inventory), key);
    if (isStored && edited.every(({ settings }) => settings[key] === undefined)) continue;
    const shared = edited
      .flatMap((file) => templatesOf(file, file.settings[key] ?? null))
      .find((value) =>
        files.every((file) => isSameValue(valueOn(file, key, value), file.settings[key])),
      );
    if (shared !== undefined) edits.set(key, shared);
    else
      conflicts.push(`  ${key}: edited for ${edited.map(({ member }) => member.name).join(", ")}`);
  }
  if (conflicts.length === 0) return Object.fromEntries(edits);
  throw invalidInput(
    [
      `the members' ${CONFIG_FILE} files disagree, so it is unclear which settings the cluster shares:`,
      ...conflicts,
      "For each, pass --set FLAG=VALUE or --unset FLAG to kvorum init to change all members, or --per-member FLAG to leave it as it is.",
    ].join("\n"),
  );
}

function isUnedited(key: string, file: MemberFile, expected: SettingValue | undefined): boolean {
  const actual = file.settings[key];
  // The directory may have been moved, or be reached through a symbolic link.
  return key.endsWith(".trusted-ca-file")
    ? basename(String(actual)) === basename(String(expected))
    : isSameValue(actual, expected);
}

/** Returns the shared values that could have produced a member's value, the most likely first. */
function templatesOf(file: MemberFile, value: SettingValue): SettingValue[] {
  const { host, name } = file.member;
  const word = (text: string) => RegExp(`(?<![a-z\\d{])${RegExp.escape(text)}(?![a-z\\d])`, "gi");
  const home = RegExp(`(?<=^|[=,])${RegExp.escape(homeOf(file))}(?=[/\\\\])`, "g");
  const inFolder = mapText(value, (text) => text.replace(home, DIR));
  const onHost = isLoopback(host)
    ? inFolder
    : mapText(inFolder, (text) => text.replace(word(bracketed(host)), "{address}"));
  const named = mapText(onHost, (text) => text.replace(word(name), "{name}"));
  return [inFolder, onHost, named].toSorted(
    // Only this member can listen on its address.
    (a, b) => Number(/:\/\/\{address\}/.test(`${b}`)) - Number(/:\/\/\{address\}/.test(`${a}`)),
  );
}
