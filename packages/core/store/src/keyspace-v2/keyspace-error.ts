/**
 * v2 API errors, with etcd's codes and messages. The cause names the offending key or values. The
 * index is the v2 store's index when the request was executed.
 */

import type { ByteText } from "./tree-node.ts";

export const keyspaceErrors = {
  keyNotFound: { code: 100, message: "Key not found" },
  compareFailed: { code: 101, message: "Compare failed" },
  notAFile: { code: 102, message: "Not a file" },
  notADirectory: { code: 104, message: "Not a directory" },
  keyExists: { code: 105, message: "Key already exists" },
  rootReadOnly: { code: 107, message: "Root is read only" },
  directoryNotEmpty: { code: 108, message: "Directory not empty" },
  indexCleared: { code: 401, message: "The event in requested index is outdated and cleared" },
} as const;

export type KeyspaceErrorKind = keyof typeof keyspaceErrors;

/** A v2 request error. Thrown before any change is made. */
export class KeyspaceError extends Error {
  override readonly name = "KeyspaceError";
  readonly kind: KeyspaceErrorKind;
  readonly reason: ByteText;
  readonly index: number;

  /** @param reason - reported as the cause. Keys are given as full paths in the tree. */
  constructor(kind: KeyspaceErrorKind, reason: ByteText, index: number) {
    super(`${keyspaceErrors[kind].message} (${reason})`);
    this.kind = kind;
    this.reason = reason;
    this.index = index;
  }

  get code(): number {
    return keyspaceErrors[this.kind].code;
  }
}
