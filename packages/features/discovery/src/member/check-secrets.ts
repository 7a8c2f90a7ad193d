import { bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import {
  type Check,
  decodeSecrets,
  type InstanceName,
  type NetworkCheck,
  refersToSecrets,
  secretsKey,
} from "@kvorum/catalog";
import type { ExtensionHost } from "@kvorum/server/extension";

/** The decoded copy of each redacted check. Probes cache their TLS context by check object. */
const cache = new WeakMap<Check, { readonly revision: number; readonly check: Check | null }>();

/** Returns the check with its credentials, or null if the secrets key does not have it. */
export function withSecrets(
  { keys, revision }: ExtensionHost["replica"],
  name: InstanceName,
  check: NetworkCheck,
): NetworkCheck | null {
  if (!refersToSecrets(check)) return check;
  const entry = keys.read(utf8ToBytes(secretsKey(name)), revision);
  if (entry === null) return null;
  if (cache.get(check)?.revision !== entry.modRevision)
    cache.set(check, { revision: entry.modRevision, check: find(entry.value, check.id) });
  const full = cache.get(check)!.check;
  return full?.type === "http" ? full : null;
}

function find(value: Uint8Array, id: string): Check | null {
  try {
    return decodeSecrets(bytesToUtf8(value)).find((check) => check.id === id) ?? null;
  } catch {
    // The check reports an invalid key in the same way as a missing one.
    return null;
  }
}
