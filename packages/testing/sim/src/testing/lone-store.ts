/** A store without a member, to which the tests of the checkers apply requests directly. */

import { crc32c, utf8ToBytes } from "@kvorum/base";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import { Store } from "@kvorum/store";

export type Request = Parameters<typeof etcdserverpb.encodeInternalRaftRequest>[0];

export function openStore(): Store {
  return Store.open({
    backend: new MemoryBackend(),
    crc32c,
    minLeaseTtlSeconds: 1,
    quotaBackendBytes: 0,
    passwordHasher: { hash: (password) => utf8ToBytes(password) },
  });
}

export function apply(
  store: Store,
  request: Request,
  username = "root",
  authRevision?: number,
): void {
  const index = store.appliedIndex + 1;
  const header = {
    ID: BigInt(index),
    username,
    authRevision: authRevision ?? store.auth.revision,
  };
  const data = etcdserverpb.encodeInternalRaftRequest({ header, ...request });
  store.apply({ index, term: 1, type: raftpb.EntryType.EntryNormal, data }, { nowMs: 0 });
}
