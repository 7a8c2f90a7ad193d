/** A random log of a cluster, and a ledger of the state after each entry. */

import { openStore } from "@kvorum/archive";
import { bytesToUtf8, type SeededRandom, utf8ToBytes } from "@kvorum/base";
import { etcdserverpb, type Init, raftpb } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import {
  AuthField,
  type Caller,
  encodeMember,
  RequestField,
  type Store,
  wrapRequest,
} from "@kvorum/store";

export const CLUSTER_ID = 0xc1n;

export interface State {
  readonly revision: number;
  readonly keys: ReadonlyMap<string, { readonly value: string; readonly revision: number }>;
}

export interface History {
  /** Entry `i` is at position `i - 1`. */
  readonly entries: readonly raftpb.Entry[];
  /** The state after entry `i` is at position `i`. */
  readonly ledger: readonly State[];
  readonly memberIds: readonly bigint[];
}

export function stateOf(store: Store): State {
  const all = {
    ...etcdserverpb.createRangeRequest(),
    key: Uint8Array.of(0),
    rangeEnd: Uint8Array.of(0),
  };
  const { kvs } = etcdserverpb.decodeRangeResponse(store.range(all).body);
  const keys = kvs.map(({ key, value, modRevision: revision, lease }) => {
    const text = `${bytesToUtf8(value.subarray(0, 16)).trimEnd()}/${value.length}/${lease}`;
    return [bytesToUtf8(key), { value: text, revision }] as const;
  });
  return { revision: store.revision, keys: new Map(keys) };
}

export function applyEntry(
  store: Store,
  { Index: index, Term: term, Type: type, Data: data }: raftpb.Entry,
): void {
  if (store.apply({ index, term, type, data }, { nowMs: 0 }).confChange !== null)
    store.setConfState({ voters: store.members.list.map(({ id }) => id), learners: [] });
  while (store.runCompactionSlice());
}

/** Two histories with the same peer URLs have the same IDs, like two bootstraps with the same flags. */
export function randomHistory(random: SeededRandom, peerUrls: readonly string[]): History {
  const store = openStore(new MemoryBackend());
  const entries: raftpb.Entry[] = [];
  const ledger = [stateOf(store)];
  const memberIds = peerUrls.map((_, i) => BigInt(i + 1));
  const prefix = 1 + random.below(30_000);
  let term = 1;
  const append = (Data: Uint8Array | null, Type: number = raftpb.EntryType.EntryNormal): void => {
    entries.push({ Index: entries.length + 1, Term: term, Type, Data });
    applyEntry(store, entries.at(-1)!);
    ledger.push(store.revision === ledger.at(-1)!.revision ? ledger.at(-1)! : stateOf(store));
  };
  const request = (field: number, body: Uint8Array): void => {
    // The user "guest" has no permissions, so that its writes are denied when they are applied.
    const username = random.below(10) === 0 && field < AuthField.ENABLE ? "guest" : "root";
    const caller: Caller | null = store.auth.isEnabled
      ? { username, authRevision: store.auth.revision }
      : null;
    append(wrapRequest(field, body, { prefix }, entries.length + 1, caller));
  };
  for (const [i, id] of memberIds.entries()) {
    const member = {
      id,
      name: `m${id}`,
      peerUrls: [peerUrls[i]!],
      clientUrls: [],
      isLearner: false,
    };
    const change = {
      type: raftpb.ConfChangeType.ConfChangeAddNode,
      nodeId: id,
      context: encodeMember(member),
    };
    append(raftpb.encodeConfChange(change), raftpb.EntryType.EntryConfChange);
  }

  const keysCount = random.pick([5, 40, 200]);
  const key = () => `k${random.below(keysCount)}`;
  const lease = () => BigInt(1 + random.below(4));
  const put = (name = key()): Init<etcdserverpb.PutRequest> => {
    const text =
      random.below(8) === 0
        ? "same"
        : `${prefix}-${entries.length}`.padEnd(random.pick([20, 200, 600, 5000]));
    return {
      key: utf8ToBytes(name),
      value: utf8ToBytes(text),
      lease: random.below(8) === 0 ? lease() : 0n,
    };
  };
  const swap = (): void => {
    const name = key();
    const current = ledger.at(-1)!.keys.get(name)?.revision ?? 0;
    const compare = {
      key: utf8ToBytes(name),
      target: etcdserverpb.CompareTarget.MOD,
      modRevision: BigInt(current + (random.below(4) === 0 ? 1 : 0)),
    };
    const success = [name, ...(random.below(3) === 0 ? [`${name}-a`, `${name}-b`] : [])].map(
      (one) => ({ requestPut: put(one) }),
    );
    const failure = random.below(3) === 0 ? [{ requestPut: put(`${name}-else`) }] : [];
    request(
      RequestField.TXN,
      etcdserverpb.encodeTxnRequest({ compare: [compare], success, failure }),
    );
  };
  const plainPut = () => request(RequestField.PUT, etcdserverpb.encodePutRequest(put()));
  const remove = (): void => {
    const name = key();
    const rangeEnd = utf8ToBytes(random.below(4) === 0 ? `${name}~` : "");
    request(
      RequestField.DELETE_RANGE,
      etcdserverpb.encodeDeleteRangeRequest({ key: utf8ToBytes(name), rangeEnd }),
    );
  };
  const elect = (): void => {
    term++;
    append(null);
  };
  const rare = [
    elect,
    () =>
      request(
        RequestField.LEASE_GRANT,
        etcdserverpb.encodeLeaseGrantRequest({ ID: lease(), TTL: 60 }),
      ),
    () =>
      request(
        RequestField.LEASE_GRANT,
        etcdserverpb.encodeLeaseGrantRequest({ ID: lease(), TTL: 60 }),
      ),
    () =>
      request(RequestField.LEASE_REVOKE, etcdserverpb.encodeLeaseRevokeRequest({ ID: lease() })),
    () => {
      const revision = Math.max(1, store.revision - random.below(40));
      request(RequestField.COMPACTION, etcdserverpb.encodeCompactionRequest({ revision }));
    },
  ];
  const enableAuth = (): void => {
    for (const name of ["root", "guest"])
      request(
        AuthField.USER_ADD,
        etcdserverpb.encodeAuthUserAddRequest({ name, options: { noPassword: true } }),
      );
    request(
      AuthField.USER_GRANT_ROLE,
      etcdserverpb.encodeAuthUserGrantRoleRequest({ user: "root", role: "root" }),
    );
    request(AuthField.ENABLE, new Uint8Array(0));
  };

  elect();
  const common = random.pick([
    [plainPut],
    [plainPut, plainPut, swap, remove],
    [swap, swap, swap, remove],
  ]);
  const count = 60 + random.below(140);
  const authAt = random.below(6) === 0 ? random.below(count) : -1;
  for (let i = 0; i < count; i++) {
    if (i === authAt) enableAuth();
    random.pick(random.below(8) === 0 ? rare : common)();
  }
  return { entries, ledger, memberIds };
}
