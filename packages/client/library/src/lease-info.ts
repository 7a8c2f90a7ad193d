/** Inspecting leases, including those of other clients. */

import { type Client, lease } from "@kvorum/transport";
import { jsonSafe } from "./json-safe.ts";
import { type Key, type KeySpace, textOrBytes } from "./keys.ts";
import type { CallOptions } from "./options.ts";

/** The state of a lease, from `timeToLive()` or `listLeases()`. */
export interface LeaseInfo {
  /** The lease ID. In JSON it is a hexadecimal string. */
  readonly id: bigint;
  /** The whole seconds left until the lease expires, unless it is renewed. */
  readonly remainingSeconds: number;
  /** The TTL that the lease was granted with, in seconds. */
  readonly ttlSeconds: number;
  /**
   * The attached keys within the namespace, if `{ keys: true }` was set. A key is a string unless it is not
   * valid UTF-8.
   */
  readonly keys?: readonly Key[];
}

/** Options for `timeToLive()` and `listLeases()`. */
export interface LeaseInfoOptions extends CallOptions {
  /** Also returns the keys that are attached to the lease. */
  readonly keys?: boolean;
}

/** @internal */
export async function readLeaseInfo(
  client: Client,
  keySpace: KeySpace,
  id: bigint,
  options: LeaseInfoOptions,
): Promise<LeaseInfo | null> {
  const response = await client.unary(lease.timeToLive, { ID: id, keys: options.keys }, options);
  // etcd reports a missing lease with a TTL of -1 instead of an error.
  if (response.TTL < 0) return null;
  const info = { id, remainingSeconds: response.TTL, ttlSeconds: response.grantedTTL };
  if (!options.keys) return jsonSafe(info);
  const keys = response.keys
    .filter((key) => keySpace.contains(key))
    .sort(Buffer.compare)
    .map((key) => textOrBytes(keySpace.strip(key)));
  return jsonSafe({ ...info, keys });
}
