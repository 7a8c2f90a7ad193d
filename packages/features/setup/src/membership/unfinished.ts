/** The file that lets a rerun finish an interrupted `kvorum member add` or `replace`. */

import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "@kvorum/base";
import { invalidInput } from "@kvorum/command-kit";
import type { Member } from "../cluster/inventory.ts";
import { UNFINISHED_FOLDER } from "../cluster/layout.ts";
import { FileBatch } from "../files/file-batch.ts";
import { readText } from "../files/pem-files.ts";

/** It is written before the first change, and removed after the last one. */
export interface Change {
  /** The ID of the member to remove, in hexadecimal, or null if the cluster does not list it. */
  readonly oldId: string | null;
  readonly oldKeyIds: readonly string[];
  readonly member: Member;
  readonly listen: string | null;
  /** The temporary user's password. It also identifies the folder that this change writes. */
  readonly password: string;
}

const pathOf = (directory: string, name: string): string =>
  join(directory, UNFINISHED_FOLDER, `${name}.json`);

export function readUnfinished(directory: string, name: string): Change | null {
  const path = pathOf(directory, name);
  if (!existsSync(path)) return null;
  try {
    return JSON.parse(readText(path));
  } catch (error) {
    throw invalidInput(`cannot read ${path}: ${messageOf(error)}`);
  }
}

export function saveUnfinished(directory: string, change: Change): void {
  using batch = new FileBatch();
  batch.putFile(pathOf(directory, change.member.name), `${JSON.stringify(change, null, 2)}\n`);
  batch.commit();
}

export function clearUnfinished(directory: string, name: string): void {
  rmSync(pathOf(directory, name), { force: true });
}
