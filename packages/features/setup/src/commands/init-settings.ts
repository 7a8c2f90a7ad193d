/** Decides the shared settings in one run of `kvorum init`, and writes them to the members' folders. */

import { existsSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { quoteText } from "@kvorum/base";
import { badArguments, invalidInput } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import type { Extension } from "@kvorum/server/extension";
import { configFileRejection, flagNameRejection } from "@kvorum/server/settings";
import { editConfig } from "../cluster/config-text.ts";
import { handEdits, type MemberFile, readMemberFiles } from "../cluster/hand-edits.ts";
import type { Inventory, Member } from "../cluster/inventory.ts";
import * as layout from "../cluster/layout.ts";
import {
  chosenSettings,
  inputFiles,
  isSameValue,
  sharedSettings,
  withChosenSettings,
} from "../cluster/shared-settings.ts";
import type { FileBatch, Folder } from "../files/file-batch.ts";
import { readBytes } from "../files/pem-files.ts";
import { settingsScript } from "../host/settings-script.ts";
import { parseSettingsRequest, type SettingsRequest } from "./init-set.ts";
import { runUploaded, type Step, upload } from "./steps.ts";

/** The files that init writes to a member's folder itself. */
const OWN_FILES =
  /^((server|peer)\.(crt|key)|(peer-)?ca\.crt|etcd\.(conf\.yml|service|log)|install(-\w+)?\.sh|(initial-root|join)-password|data)$/;

export class ClusterSettings {
  /** Has the new settings. */
  readonly inventory: Inventory;
  readonly #out: string;
  readonly #extensions: readonly Extension[];
  readonly #request: SettingsRequest;
  readonly #existing: readonly MemberFile[];
  /** The contents of the files that the settings name, by their name in a member's folder. */
  readonly #files = new Map<string, Uint8Array>();

  /** @param before - the inventory before this run. It has no members if the cluster is new. */
  constructor(
    session: Session,
    out: string,
    before: Inventory,
    extensions: readonly Extension[],
    request: SettingsRequest = parseSettingsRequest(session.flags, extensions),
  ) {
    this.#out = out;
    this.#extensions = extensions;
    this.#request = request;
    this.#existing = readMemberFiles(resolve(out), before);
    const { set, unset, files } = this.#request;
    const decided = new Set([...Object.keys(set), ...unset, ...session.flags.list("per-member")]);
    const edits = handEdits(this.#existing, decided);
    const chosen = new Map(Object.entries({ ...chosenSettings(before), ...edits, ...set }));
    for (const name of unset) {
      const isPresent = this.#existing.some(({ settings }) => Object.hasOwn(settings, name));
      const rejection = flagNameRejection(name, extensions);
      if (!chosen.delete(name) && !isPresent && rejection !== null) {
        throw badArguments(`--unset ${quoteText(name)}: ${rejection}`);
      }
    }
    this.inventory = withChosenSettings(before, Object.fromEntries(chosen));
    for (const name of files.keys()) {
      if (OWN_FILES.test(name) || name.startsWith(".")) {
        throw badArguments(`--set: a member's folder cannot take a file called ${name}; rename it`);
      }
    }
    for (const name of inputFiles(chosenSettings(this.inventory))) {
      if (!OWN_FILES.test(name)) this.#files.set(name, files.get(name) ?? this.#sharedFile(name));
    }
    const carried = Object.keys(edits).join(", ");
    if (carried !== "")
      session.note(`Carrying over settings that were edited by hand: ${carried}.`);
  }

  /** Validates a new member's configuration, and adds the files that the settings name. */
  complete(folder: Folder): Folder {
    this.#validate(folder[layout.CONFIG_FILE] as string);
    return { ...folder, ...Object.fromEntries(this.#files) };
  }

  /** Applies `--set` and `--unset` to the folders of `members`, and returns the steps that deploy them. */
  update(batch: FileBatch, members: readonly Member[]): Step[] {
    const { inventory } = this;
    const requested = [...Object.keys(this.#request.set), ...this.#request.unset];
    const updated: Member[] = [];
    for (const file of requested.length === 0 ? [] : this.#existing) {
      const { member, settings } = file;
      if (!members.includes(member)) continue;
      const values = sharedSettings({ ...file, inventory });
      // A stored setting that the member lacks is added too.
      const missing = Object.keys(chosenSettings(inventory)).filter((key) => !(key in settings));
      const changed = [...requested, ...missing].filter(
        (key) => !isSameValue(settings[key], values[key]),
      );
      const changes = Object.fromEntries(changed.map((key) => [key, values[key] ?? null]));
      const text = editConfig(file.text, changes);
      this.#validate(text);
      batch.replaceFile(file.path, text);
      const folder = join(this.#out, member.name);
      for (const [name, contents] of this.#files) batch.putFile(join(folder, name), contents);
      updated.push(member);
      if (inventory.isLocal) continue;
      const keys = [...new Set([...Object.keys(chosenSettings(inventory)), ...requested])];
      const script = settingsScript({ keys, values, files: [...this.#files.keys()] });
      batch.putFile(join(folder, layout.SETTINGS_SCRIPT), script);
    }
    return updated.length === 0 ? [] : this.#deploymentSteps(updated);
  }

  #deploymentSteps(members: readonly Member[]): Step[] {
    const names = members.map(({ name }) => name).join(", ");
    if (this.inventory.isLocal) {
      return [{ text: `To apply the settings, restart ${names}, one at a time.`, commands: [] }];
    }
    const files = [layout.SETTINGS_SCRIPT, layout.CONFIG_FILE, ...this.#files.keys()];
    return [
      {
        text: `Copy the settings to the hosts of ${names}:`,
        commands: members.map((member) => upload(this.#out, member, files)),
      },
      {
        text: "Install them. This restarts each running member, and stops at the first one that fails:",
        commands: [
          runUploaded(members, layout.SETTINGS_SCRIPT).replace(/; done$/, " || break; done"),
        ],
      },
    ];
  }

  #validate(config: string): void {
    const rejection = configFileRejection(config, this.#extensions);
    if (rejection !== null)
      throw badArguments(`a member would reject these settings: ${rejection}`);
  }

  /** Reads a file that must be the same in all folders that have it. */
  #sharedFile(name: string): Uint8Array {
    const paths = this.#existing.map(({ member }) => join(this.#out, member.name, name));
    const copies = basename(name) === name ? paths.filter(existsSync).map(readBytes) : [];
    const [first] = copies;
    if (first === undefined) {
      throw invalidInput(
        `a setting names the file ${name}, but it is not directly in any member's folder in ${this.#out}; pass it with --set FLAG=FILE`,
      );
    }
    if (copies.some((copy) => Buffer.compare(copy, first) !== 0)) {
      throw invalidInput(
        `the members' folders have different versions of ${name}; pass the right one with --set FLAG=FILE`,
      );
    }
    return first;
  }
}
