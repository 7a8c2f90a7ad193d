/** The cursor of a paged listing: a revision and a key. It grants no access, because each page is authorized. */

import { badRequest } from "@kvorum/feature-kit";

export function encodeCursor(revision: number, key: Uint8Array): string {
  return `${revision}.${Buffer.from(key).toString("base64url")}`;
}

export function decodeCursor(cursor: Uint8Array): { revision: number; key: Uint8Array } {
  const [, revision, key] =
    /^(\d{1,15})\.([\w-]+)$/.exec(Buffer.from(cursor).toString("latin1")) ?? [];
  if (key === undefined) throw badRequest("cursor must be the cursor of an earlier page");
  return { revision: Number(revision), key: Buffer.from(key, "base64url") };
}
