/** A stand-in for the store: a hash of the applied entries. Each non-empty entry is one revision. */

import type { LoadState, ReplayState, StateDigest } from "@kvorum/archive";
import { crc32c } from "@kvorum/base";

export interface ModelState {
  readonly index: number;
  readonly revision: number;
  readonly hash: number;
}

export function applyEntry({ index, revision, hash }: ModelState, data: Uint8Array | null) {
  return data === null
    ? { index: index + 1, revision, hash }
    : { index: index + 1, revision: revision + 1, hash: crc32c(data, hash) };
}

export function digestOfModel({ revision, hash }: ModelState): StateDigest {
  const unused = { compactRevision: 0, leasesSha256: "", authRevision: 0, v2Index: 0 };
  return { revision, hashKv: hash, v2Sha256: "", ...unused };
}

export const loadModel: LoadState = async ({ archive, full }): Promise<ReplayState> => {
  const chunks: Buffer[] = [];
  for await (const chunk of archive.fullData(full, "db")) chunks.push(chunk);
  for await (const _chunk of archive.fullData(full, "v2"));
  let state: ModelState = JSON.parse(Buffer.concat(chunks).toString());
  return {
    full,
    get index() {
      return state.index;
    },
    get revision() {
      return state.revision;
    },
    async apply(entries, _settings, isDone) {
      for (const { index, data } of entries) {
        if (index > state.index && !isDone()) state = applyEntry(state, data);
      }
    },
    digest: () => digestOfModel(state),
    async finish() {},
    async close() {},
  };
};
