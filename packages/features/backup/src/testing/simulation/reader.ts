/** Reads the simulated archive without delays, as one host does during a restore. */

import assert from "node:assert/strict";
import {
  Archive,
  type Chain,
  findRestorePoint,
  replayTo,
  type Target,
  UnreadableError,
} from "@kvorum/archive";
import type { ModelCluster } from "./cluster.ts";
import { loadModel } from "./model-state.ts";

export class Reader {
  readonly archive: Archive;
  /** The objects that were read since the caller last replaced this map. */
  reads = new Map<string, Buffer | undefined>();
  readonly #cluster: ModelCluster;

  constructor(cluster: ModelCluster, unreadable: ReadonlySet<string> = new Set()) {
    this.#cluster = cluster;
    const { store } = cluster;
    this.archive = new Archive({
      url: "sim:",
      list: async () =>
        [...store.objects].map(([name, { length }]) => ({ name, sizeBytes: length })),
      read: async (name, offset, length) => {
        const bytes = store.objects.get(name);
        this.reads.set(name, bytes);
        if (bytes !== undefined && unreadable.has(name)) throw new UnreadableError(name, "403");
        return bytes?.subarray(offset, offset + length) ?? null;
      },
      create: () => assert.fail("a reader must not write"),
      remove: () => assert.fail("a reader must not write"),
      close() {},
    });
  }

  /** Also checks that the cluster had the restored state. */
  async restore(chains: readonly Chain[], target: Target, chain: string) {
    const { archive } = this;
    const point = await findRestorePoint(archive, chains, target, chain);
    const state = await replayTo({ archive, load: loadModel, workDirectory: "" }, point);
    const { revision, hash } = this.#cluster.history[state.index]!.state;
    assert.deepEqual([state.revision, state.digest().hashKv], [revision, hash]);
    return { index: state.index, revision, warning: point.warning };
  }
}
