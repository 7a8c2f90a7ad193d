/** Handlers for peer requests other than raft messages. docs/spec/peer-protocol.md 8. */

import type { PeerServices } from "@kvorum/peer";
import { RequestError } from "@kvorum/proto";
import type { Member } from "./member.ts";

const OLDEST_VERSION = "3.0.0";

/** @param checkPromotion - rejects unless the owner of the token may promote learners */
export function peerServices(
  member: Member,
  checkPromotion: (token: string) => Promise<void>,
): PeerServices {
  const { jobs, leases, membership, reads, store } = member;
  const caughtUp = (): Promise<void> =>
    new Promise((resolve, reject) => {
      reads.afterReadIndex((error) => {
        if (error === null) resolve();
        else reject(error);
      });
    });
  return {
    members: () => membership.list(),
    restoreId: () => store.members.restoreId,
    versions: () => {
      const { server, cluster, storage } = member.versions;
      // A restored member has no cluster version until it has a quorum, which may require the other
      // members to join first. They accept only a decided version, and must be able to read the data.
      const dataVersion = member.disk.snapshot.index === 0 ? null : storage || OLDEST_VERSION;
      return { server, cluster: cluster ?? dataVersion, storage: storage === "" ? null : storage };
    },
    isDowngradeEnabled: async () => {
      await caughtUp();
      return store.members.downgradeTarget !== null;
    },
    hashKv: (revision, signal) =>
      new Promise((resolve, reject) => {
        const cancel = jobs.run(
          member.maintenance.hashKvForPeer(revision),
          ({ hash, compactRevision, hashRevision }) =>
            resolve({ hash, compactRevision, hashRevision, revision: store.revision }),
          reject,
        );
        const abort = (): void => {
          cancel();
          reject(new RequestError("Canceled"));
        };
        signal?.addEventListener("abort", abort, { once: true });
      }),
    pacedHashKv: async (revision, signal) => ({
      ...(await member.maintenance.pacedHash(revision, signal)),
      revision: store.revision,
    }),
    digest: (requested) =>
      Promise.try(() => {
        const { revision } = store;
        const hashRevision = requested || revision;
        return { hash: store.digest(hashRevision), hashRevision, compactRevision: 0, revision };
      }),
    promote: async (id, token) => {
      await checkPromotion(token);
      return await member.promote(id, () => Promise.resolve(token));
    },
    renewLease: (id) => leases.renewHere(id),
    renewLeases: (batch) => leases.renewBatchHere(batch),
    timeToLive: (query) => leases.timeToLiveHere(query),
  };
}
