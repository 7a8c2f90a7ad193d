/** The demands of requests to the v2 store. */

import type { KeyOperation, ReplicaView } from "@kvorum/server/extension";
import { SMALL_BYTES } from "../bounds.ts";
import { type Demand, demand, READ, RELEASE } from "./demand.ts";

type V2Store = Pick<ReplicaView, "v2Node" | "v2Index">;

export function demandOfV2(operation: KeyOperation, store: V2Store): Demand {
  const { kind, key, valueBytes, waitIndex } = operation;
  if (kind === "read") return READ;
  if (kind === "watch") {
    const readsHistory = waitIndex > 0 && waitIndex <= store.v2Index;
    return demand({ watchFrom: 0, bytes: readsHistory ? 0 : null });
  }
  // The response has the previous value, even if a condition fails.
  const previousBytes = store.v2Node(key)?.value.length ?? 0;
  const bytes = previousBytes > SMALL_BYTES ? previousBytes : null;
  if (keepsOrReleases(operation, store))
    return kind === "refresh" && bytes !== null ? demand({ bytes }) : RELEASE;
  if (kind === "delete" || kind === "refresh") return demand({ writes: 1, bytes });
  // The generated name is an index of 20 digits, and no key has this one.
  const name = kind === "append" ? `${key.replace(/\/$/, "")}/${"0".repeat(20)}` : key;
  return demand({ writes: 1, bytes, puts: [{ key: name, valueBytes }] });
}

function keepsOrReleases({ kind, key, change }: KeyOperation, store: V2Store): boolean {
  const node = store.v2Node(key);
  if (!node || change === null || change.previousExists === false) return false;
  const { previousValue, previousIndex, value, expiration, isRecursive, isDirectory } = change;
  if (previousValue && previousValue !== node.value) return false;
  if (previousIndex && Number(previousIndex) !== node.modifiedIndex) return false;
  if (kind === "delete") {
    if (!node.children) return true;
    return key.length > 1 && (isRecursive || (isDirectory && node.children.size === 0)) === true;
  }
  // Clients from before `refresh` renew a TTL by writing the same value again.
  const isRenewal = kind === "write" && Boolean(expiration) && (value ?? "") === node.value;
  return kind === "refresh" || (isRenewal && node.value.length <= SMALL_BYTES);
}
