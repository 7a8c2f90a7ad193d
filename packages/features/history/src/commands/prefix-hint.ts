import { count } from "@kvorum/command-kit";
import { keyAfter, ofPrefix, toRequest } from "@kvorum/feature-kit";
import { type Client, ClientError, kv } from "@kvorum/transport";

/** Suggests `--prefix` if other keys start with `key`. Returns null if the caller can read none. */
export async function prefixHint(client: Client, key: Uint8Array, revision = 0) {
  try {
    const range = toRequest({ start: keyAfter(key), end: ofPrefix(key).end });
    const found = (await client.unary(kv.range, { ...range, revision, countOnly: true })).count;
    if (found === 0) return null;
    return `Add --prefix to include ${count(found, "other key")} with this prefix.`;
  } catch (error) {
    if (error instanceof ClientError && error.code === "PermissionDenied") return null;
    throw error;
  }
}
