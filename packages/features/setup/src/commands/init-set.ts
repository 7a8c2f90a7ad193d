/** Parses `--set` and `--unset` of `kvorum init`. */

import { basename, isAbsolute } from "node:path";
import { quoteText, ValueError } from "@kvorum/base";
import { badArguments, type FlagSet } from "@kvorum/command-kit";
import { printable } from "@kvorum/feature-kit/command";
import { type Extension, flagsOf } from "@kvorum/server/extension";
import { flagNameRejection, SettingsDraft } from "@kvorum/server/settings";
import { DIR, isMemberKey, type Settings, type SettingValue } from "../cluster/shared-settings.ts";
import { readBytes } from "../files/pem-files.ts";
import { checkBackupUrl } from "./init-options.ts";
import { textFlag } from "./offline-run.ts";

/** The flags that init's own sections of the file would override. */
const TLS_FLAGS = /^(peer-)?(trusted-ca-file|client-cert-auth|auto-tls)$/;

export interface SettingsRequest {
  readonly set: Settings;
  readonly unset: readonly string[];
  /** The contents of the files that `set` names, for the members' folders. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

export function parseSettingsRequest(
  flags: FlagSet,
  extensions: readonly Extension[],
): SettingsRequest {
  const draft = new SettingsDraft(flagsOf(extensions));
  const set = new Map<string, SettingValue>();
  const files = new Map<string, Uint8Array>();
  const bundle = (path: string) => {
    if (path === "" || isAbsolute(path) || path.startsWith(DIR)) return path;
    const [name, contents] = [basename(path), readBytes(path)];
    if (files.has(name) && Buffer.compare(files.get(name)!, contents) !== 0) {
      throw badArguments(`--set names two files called ${name}; rename one`);
    }
    files.set(name, contents);
    return `${DIR}/${name}`;
  };
  const backupUrl = textFlag(flags, "backup-url");
  if (backupUrl !== "") set.set("backup-url", checkBackupUrl(backupUrl));

  for (const item of flags.list("set")) {
    const [, name = "", given] = /^-{0,2}([^=]*)(?:=(.*))?$/s.exec(item)!;
    const fail = (problem: string) => badArguments(`--set ${quoteText(name)}: ${problem}`);
    const rejection = flagNameRejection(name, extensions);
    if (rejection !== null) throw fail(rejection);
    if (isMemberKey(name) || TLS_FLAGS.test(name)) throw fail("init sets it for each member");
    const kind = draft.kindOf(name);
    if (given === "" || (given === undefined && kind !== "boolean")) {
      throw fail("write FLAG=VALUE, or use --unset");
    }
    const text = given ?? "true";
    if (printable(text) !== text) throw fail("the value has unprintable characters");
    try {
      draft.setText(name, text.replaceAll("{address}", "127.0.0.1").replaceAll("{name}", "name"));
    } catch (error) {
      throw error instanceof ValueError ? fail(`invalid value: ${error.message}`) : error;
    }
    if (kind === "boolean") set.set(name, /^[1t]/i.test(text));
    else if (name === "backup-url") set.set(name, checkBackupUrl(text));
    else if (name.endsWith("-file")) set.set(name, bundle(text));
    else if (name === "auth-token") set.set(name, text.replace(/(?<=,p\w+-key=)[^,]+/g, bundle));
    else if (set.has(name) && (kind === "repeated" || kind === "gates")) {
      set.set(name, `${set.get(name)},${text}`);
    } else set.set(name, text);
  }

  const unset = flags.list("unset");
  for (const name of unset) {
    if (isMemberKey(name)) throw badArguments(`--unset ${name}: init sets it for each member`);
    if (set.has(name)) throw badArguments(`${name} is both set and unset`);
  }
  return { set: Object.fromEntries(set), unset, files };
}
