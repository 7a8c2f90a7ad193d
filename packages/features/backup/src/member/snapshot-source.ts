/** Serves one snapshot of the member at a time to the archiver, in chunks. */

import { assert } from "@kvorum/base";
import type { StreamedDatabase } from "@kvorum/member";
import type { ExtensionHost } from "@kvorum/server/extension";
import type { MemberCalls } from "../writer/protocol.ts";
import type { EpochClock } from "./epoch-clock.ts";
import { SNAPSHOT_READ_BYTES, SNAPSHOT_READ_MS, V2_NODES_PER_READ } from "./limits.ts";

type Calls = Pick<MemberCalls, "openSnapshot" | "readSnapshot" | "readV2Nodes" | "closeSnapshot">;

export function snapshotSource(
  host: Pick<ExtensionHost, "clock" | "replica" | "stopping">,
  clock: EpochClock,
): Calls {
  let open: { database: StreamedDatabase; offset: number; nodesCount: number } | null = null;
  const current = () => {
    assert(open !== null, "the snapshot has been closed");
    return open;
  };
  const closeSnapshot = (): void => {
    open?.database.close();
    open = null;
  };
  return {
    async openSnapshot() {
      const database = await host.replica.exportSnapshot(host.stopping);
      closeSnapshot();
      open = { database, offset: 0, nodesCount: 0 };
      const { index, term, sizeBytes, keyspace } = database;
      const { nodes: _nodes, ...v2 } = keyspace!;
      return { position: { index, term, ...clock.read() }, sizeBytes, v2 };
    },
    async readSnapshot(maxBytes) {
      const snapshot = current();
      const { database, offset } = snapshot;
      const chunk = new Uint8Array(Math.min(maxBytes, database.sizeBytes - offset));
      const deadlineMs = host.clock.monotonicMs() + SNAPSHOT_READ_MS;
      let length = 0;
      do {
        const count = Math.min(SNAPSHOT_READ_BYTES, chunk.length - length);
        length += database.read(offset + length, count, chunk.subarray(length)).length;
      } while (length < chunk.length && host.clock.monotonicMs() < deadlineMs);
      snapshot.offset += length;
      return chunk.subarray(0, length);
    },
    readV2Nodes() {
      const snapshot = current();
      const start = snapshot.nodesCount;
      snapshot.nodesCount += V2_NODES_PER_READ;
      return snapshot.database.keyspace!.nodes.slice(start, snapshot.nodesCount);
    },
    closeSnapshot,
  };
}
