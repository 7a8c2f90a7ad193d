/** The parts of a state that a restore must reproduce, read from a member or from a replay. */

import type { OfflineStore } from "@kvorum/archive";
import { EMPTY_BYTES, finishSteps } from "@kvorum/base";
import type { Etcd } from "@kvorum/library";
import { leasepb } from "@kvorum/proto";
import { readKeyspaceImage } from "@kvorum/store";
import { auth, lease, maintenance } from "@kvorum/transport";

/**
 * Leases with IDs below this value expire at an unpredictable time. Their keys are still checked
 * through HashKV.
 */
export const FIRST_LASTING_LEASE = 1_000_000n;

export interface ObservedState {
  readonly hashKv: number;
  readonly compactRevision: number;
  readonly leases: readonly string[];
  readonly users: readonly string[];
  readonly authRevision: number;
  readonly v2: readonly string[];
}

interface V2Node {
  readonly key?: string;
  readonly value?: string;
  readonly expiration?: string;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
  readonly nodes?: readonly V2Node[];
}

const v2Line = (
  key: string,
  value: string,
  created: number,
  modified: number,
  expiresMs: number | null,
) => `${key}=${value} ${created} ${modified} ${expiresMs}`;

/**
 * Reads a member's state at `revision`. `etcd` must have `url` as its only endpoint, and nothing
 * except keys may have changed since `revision`.
 */
export async function observeMember(
  { client }: Etcd,
  url: string,
  revision: number,
): Promise<ObservedState> {
  const { authRevision } = await client.unary(auth.status, {});
  const { hash, compactRevision } = await client.unary(maintenance.hashKv, { revision });
  const leases: string[] = [];
  for (const { ID } of (await client.unary(lease.leases, {})).leases) {
    if (ID < FIRST_LASTING_LEASE) continue;
    leases.push(`${ID} ${(await client.unary(lease.timeToLive, { ID })).grantedTTL}`);
  }
  const users: string[] = [];
  for (const name of (await client.unary(auth.userList, {})).users) {
    users.push(`${name} ${(await client.unary(auth.userGet, { name })).roles}`);
  }
  const listing = (await (await fetch(`${url}/v2/keys/?recursive=true`)).json()) as {
    node: V2Node;
  };
  const flatten = ({
    key,
    value = "",
    expiration,
    createdIndex,
    modifiedIndex,
    nodes = [],
  }: V2Node): string[] => [
    ...(key === undefined
      ? []
      : [
          v2Line(
            key,
            value,
            createdIndex,
            modifiedIndex,
            expiration ? Date.parse(expiration) : null,
          ),
        ]),
    ...nodes.flatMap(flatten),
  ];
  return {
    hashKv: hash,
    compactRevision,
    leases: leases.sort(),
    users,
    authRevision,
    v2: flatten(listing.node).sort(),
  };
}

export function observeReplay({ backend, store }: OfflineStore): ObservedState {
  const everything = { start: EMPTY_BYTES, end: null };
  const leases: string[] = [];
  backend.scan("lease", everything, (_key, value) => {
    const { ID, TTL } = leasepb.decodeLease(value);
    if (ID >= FIRST_LASTING_LEASE) leases.push(`${ID} ${TTL}`);
    return true;
  });
  const names: string[] = [];
  backend.scan("authUsers", everything, (key) => names.push(Buffer.from(key).toString()) > 0);
  const v2 = readKeyspaceImage(backend).nodes.map(
    ({ path, value, createdIndex, modifiedIndex, expiration }) =>
      v2Line(
        path.slice(2),
        value,
        createdIndex,
        modifiedIndex,
        expiration === null ? null : Number(expiration / 1_000_000n),
      ),
  );
  return {
    hashKv: finishSteps(store.hashKv(0)).hash,
    compactRevision: store.compactRevision,
    leases: leases.sort(),
    users: names.map((name) => `${name} ${store.auth.user(name)!.roles}`),
    authRevision: store.auth.revision,
    v2: v2.sort(),
  };
}
