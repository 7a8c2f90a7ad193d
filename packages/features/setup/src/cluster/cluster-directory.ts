/** Reads a directory that `kvorum init` wrote. */

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { quoteText } from "@kvorum/base";
import { badArguments, invalidInput } from "@kvorum/command-kit";
import { loadCa, type StoredCa } from "../files/ca-files.ts";
import { readText } from "../files/pem-files.ts";
import type { Inventory, Member } from "./inventory.ts";
import {
  ADMIN_FOLDER,
  CA_FOLDER,
  CLIENTS_FOLDER,
  INVENTORY_FILE,
  REPLACED_FOLDER,
} from "./layout.ts";
import { parseHost, parseName } from "./names.ts";

export class ClusterDirectory {
  readonly path: string;
  readonly inventory: Inventory;

  constructor(path: string) {
    if (!ClusterDirectory.exists(path)) {
      throw invalidInput(
        `${path} has no ${INVENTORY_FILE}; expected the directory that kvorum init wrote`,
      );
    }
    this.path = path;
    this.inventory = readInventory(join(path, INVENTORY_FILE));
  }

  static exists(path: string): boolean {
    return existsSync(join(path, INVENTORY_FILE));
  }

  /** Returns the cluster's directory that is or contains the path, or null. */
  static around(path: string | undefined): string | null {
    if (path === undefined) return null;
    // The deepest files are in clients/NAME.
    const candidates = [".", "..", "../..", "../../.."].map((up) => join(path, up));
    // Other tools also write a file with the inventory's name.
    const isCluster = (one: string) =>
      ClusterDirectory.exists(one) && existsSync(join(one, CA_FOLDER));
    return candidates.find(isCluster) ?? null;
  }

  ca(side: "client" | "peer"): StoredCa {
    const stem = join(this.path, CA_FOLDER, side === "peer" ? "peer-ca" : "ca");
    return loadCa(`${stem}.crt`, `${stem}.key`);
  }

  /** Lists the certificate files of the members and clients, including their copies of the CAs. */
  certificateFiles(): string[] {
    const names = [...this.inventory.members.map(({ name }) => name), ADMIN_FOLDER];
    const folders = names.map((name) => join(this.path, name));
    return [...folders, ...entriesOf(join(this.path, CLIENTS_FOLDER))].flatMap(certificateFilesIn);
  }

  /** Lists the certificate files of former members, and the earlier ones of current members. */
  replacedCertificateFiles(): string[] {
    return entriesOf(join(this.path, REPLACED_FOLDER)).flatMap(certificateFilesIn);
  }

  /** @param flag - the flag that has the name */
  member(name: string, flag: string): Member {
    const { members } = this.inventory;
    const member = members.find((one) => one.name === name);
    if (member !== undefined) return member;
    const names = members.map((one) => one.name).join(", ");
    throw badArguments(`--${flag}: no member is named ${quoteText(name)}; there are ${names}`);
  }
}

export function certificateFilesIn(folder: string): string[] {
  return entriesOf(folder).filter((path) => path.endsWith(".crt"));
}

export function inventoryText(inventory: Inventory): string {
  return `${JSON.stringify(inventory, null, 2)}\n`;
}

/** Lists a folder without its temporary files. Returns nothing if the path is not a folder. */
function entriesOf(folder: string): string[] {
  const names = existsSync(`${folder}/`) ? readdirSync(folder).sort() : [];
  return names.filter((name) => !name.startsWith(".")).map((name) => join(folder, name));
}

/** Validates the file, because operators may edit it. */
function readInventory(path: string): Inventory {
  const text = readText(path);
  try {
    const stored = JSON.parse(text);
    const inventory: Inventory = { ...stored, settings: stored?.settings ?? {} };
    checkTypes(inventory, { id: "string", backupUrl: "string", port: "number" });
    checkTypes(inventory, { isLocal: "boolean", isForKubernetes: "boolean" });
    checkTypes(inventory, { alternativeNames: "array", members: "array", settings: "object" });
    for (const member of inventory.members) {
      checkTypes(member, { name: "string", host: "string", port: "number" });
      parseName(member.name, []);
      parseHost(member.host);
    }
    return inventory;
  } catch (error) {
    throw invalidInput(`${path} is invalid: ${(error as Error).message}`);
  }
}

function checkTypes(object: unknown, types: { readonly [field: string]: string }): void {
  for (const [field, type] of Object.entries(types)) {
    const value: unknown = Object(object)[field];
    const actual = Array.isArray(value) ? "array" : typeof value;
    if (actual !== type) throw new TypeError(`"${field}" must be of type ${type}`);
  }
}
