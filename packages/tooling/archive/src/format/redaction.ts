/** Keeps credentials out of the archive. */

import { createHash } from "node:crypto";
import { createRequire } from "node:module";
import { etcdserverpb, type raftpb } from "@kvorum/proto";
import { AuthField, authFieldOf, type CommittedEntry, EntryParser } from "@kvorum/store";
import type * as bcryptLibrary from "@node-rs/bcrypt";
import type { Anchor } from "./metadata.ts";

/** etcd's default. */
const BCRYPT_COST = 10;

export function hashPassword(password: string): Uint8Array {
  const bcrypt: typeof bcryptLibrary = createRequire(import.meta.url)("@node-rs/bcrypt");
  return new TextEncoder().encode(bcrypt.hashSync(password, BCRYPT_COST));
}

/**
 * Returns the entries as they are archived. A login entry is replaced with an empty entry, because
 * it contains a token and does not change stored data. Plaintext passwords, which etcd 3.4 writes
 * to the log, are hashed.
 */
export function redact(entries: readonly raftpb.Entry[]): CommittedEntry[] {
  const parser = new EntryParser();
  return entries.map((entry) => {
    const field = authFieldOf(entry, parser);
    let data = field === AuthField.AUTHENTICATE ? null : entry.Data;
    if (field === AuthField.USER_ADD || field === AuthField.USER_CHANGE_PASSWORD) {
      data = withHashedPassword(entry.Data!);
    }
    return { index: entry.Index, term: entry.Term, type: entry.Type, data };
  });
}

function withHashedPassword(data: Uint8Array): Uint8Array {
  const request = etcdserverpb.decodeInternalRaftRequest(data);
  const user = (request.authUserAdd ?? request.authUserChangePassword)!;
  if (user.password === "") return data;
  user.hashedPassword ||= Buffer.from(hashPassword(user.password)).toString("base64");
  user.password = "";
  return etcdserverpb.encodeInternalRaftRequest(request);
}

/**
 * Returns the anchor of the last non-empty entry, or null if all entries are empty. For an auth
 * entry, only the request ID is hashed. The hash is stored unencrypted, so a hash of the whole
 * entry could be used to guess passwords.
 */
export function anchorOf(entries: readonly raftpb.Entry[]): Anchor | null {
  const entry = entries.findLast(({ Data }) => Data !== null && Data.length > 0);
  if (entry === undefined) return null;
  const parser = new EntryParser();
  const content = authFieldOf(entry, parser) === 0 ? entry.Data! : `${parser.requestId}`;
  const hash = createHash("sha256").update(`${entry.Index} ${entry.Term} `).update(content);
  return { index: entry.Index, sha256: hash.digest("hex") };
}
