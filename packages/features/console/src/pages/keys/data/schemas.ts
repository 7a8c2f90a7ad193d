/** Validates values against the cluster's schemas before they are written. */

import { toBase64 } from "@kvorum/key-formats/bytes";
import { splitHeader } from "@kvorum/key-formats/consul";
import { call } from "../../../api/client.ts";
import { formatCount } from "../../../text/format.ts";

/** Leaves space for the base64 encoding in a request. */
const BATCH_LENGTH = 256 << 10;

interface Entry {
  readonly key: string;
  readonly value: string;
}

interface Write {
  readonly key: string;
  /** Null for a deletion. */
  readonly value: string | null;
  readonly lease: string | null;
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

/**
 * @param progress - called after each response.
 * @throws Error with the first violation, if there is one.
 */
export async function requireValid(
  writes: readonly Write[],
  signal?: AbortSignal,
  progress?: () => void,
): Promise<void> {
  // A member accepts an empty key with a lease, such as that of a lock, under any schema.
  const entries = writes.filter(
    (write): write is Write & Entry =>
      write.value !== null &&
      (write.lease === null || splitHeader(write.key, write.value).value !== ""),
  );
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
  for (const batch of batches)
    violations.push(...(await check(batch, signal).finally(progress)).violations);
  if (violations.length === 0) return;
  const more = violations.length - 1;
  throw new Error(
    `This cannot be applied, because ${violations[0]}.${more > 0 ? ` There ${more > 1 ? "are" : "is"} ${formatCount(more, "more violation")}.` : ""}`,
  );
}
