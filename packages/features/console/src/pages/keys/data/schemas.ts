/** Validates values against the cluster's schemas before they are written. */

import { toBase64 } from "@kvorum/key-formats/bytes";
import { call } from "../../../api/client.ts";
import { formatCount } from "../../../text/format.ts";

/** Leaves space for the base64 encoding in a request. */
const BATCH_LENGTH = 256 << 10;

interface Entry {
  readonly key: string;
  readonly value: string;
}

function check(entries: readonly Entry[], signal?: AbortSignal) {
  return call<{ hasSchemas: boolean; violations: string[] }>("POST", "schemas/check", {
    json: {
      entries: entries.map(({ key, value }) => ({
        keyBase64: toBase64(key),
        valueBase64: toBase64(value),
      })),
    },
    isRead: true,
    signal,
  });
}

/** @throws Error with the first violation, if there is one. */
export async function requireValid(entries: readonly Entry[], signal?: AbortSignal): Promise<void> {
  if (entries.length === 0 || !(await check([], signal)).hasSchemas) return;
  const batches: Entry[][] = [];
  let length = Number.POSITIVE_INFINITY;
  for (const entry of entries) {
    const entryLength = entry.key.length + entry.value.length + 32;
    if (length + entryLength > BATCH_LENGTH) {
      batches.push([]);
      length = 0;
    }
    batches.at(-1)!.push(entry);
    length += entryLength;
  }
  const violations: string[] = [];
  for (const batch of batches) violations.push(...(await check(batch, signal)).violations);
  if (violations.length === 0) return;
  const more = violations.length - 1;
  throw new Error(
    `Nothing was written, because ${violations[0]}.${more > 0 ? ` There ${more > 1 ? "are" : "is"} ${formatCount(more, "more violation")}.` : ""}`,
  );
}
