/**
 * `member/kvorum.id`: a copy of the IDs in the WAL, as one line of hexadecimal numbers: the cluster ID,
 * the member ID and a CRC-32C. It identifies a member whose WAL is lost or belongs to another member.
 * Every startup restores the file, so it is not synced, and a corrupt file is treated as missing.
 */

import { crc32c, utf8ToBytes } from "@kvorum/base";
import { dataLayout } from "./data-directory.ts";
import type { FileSystem } from "./file-system.ts";
import { readExpendableFile, writeUnsynced } from "./small-files.ts";

export interface MemberIdentity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
}

const MAX_BYTES = 64;

function encode({ clusterId, memberId }: MemberIdentity): string {
  const ids = `${clusterId.toString(16)} ${memberId.toString(16)}`;
  return `${ids} ${crc32c(utf8ToBytes(ids)).toString(16)}\n`;
}

/** @throws StorageError */
export function readIdentity(fileSystem: FileSystem, dataDirectory: string): MemberIdentity | null {
  const line = readExpendableFile(fileSystem, dataLayout(dataDirectory).identityFile, MAX_BYTES);
  const match = /^([0-9a-f]+) ([0-9a-f]+) /.exec(line ?? "");
  const identity = match && {
    clusterId: BigInt(`0x${match[1]}`),
    memberId: BigInt(`0x${match[2]}`),
  };
  return identity !== null && encode(identity) === line ? identity : null;
}

/** @throws StorageError */
export function writeIdentity(
  fileSystem: FileSystem,
  dataDirectory: string,
  identity: MemberIdentity,
): void {
  const stored = readIdentity(fileSystem, dataDirectory);
  if (stored !== null && encode(stored) === encode(identity)) return;
  writeUnsynced(fileSystem, dataLayout(dataDirectory).identityFile, encode(identity));
}
