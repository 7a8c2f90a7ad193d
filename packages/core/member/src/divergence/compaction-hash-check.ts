/**
 * Feature gate CompactHashCheck: the leader compares the hashes that the members' compactions have
 * recorded, and raises CORRUPT for members that differ from the majority. Members that do not
 * respond, are behind, or have a different compact revision are skipped. docs/spec/apply.md 6.4.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import { type PeerHash, PeerRequestError, type PeerRequests } from "@kvorum/peer";
import { RequestError } from "@kvorum/proto";
import { memberIdText, type StoredHash } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { Peer } from "./history-comparison.ts";

interface HashPorts {
  readonly ownId: bigint;
  /** All members, including this one. */
  readonly members: () => readonly Pick<Peer, "id" | "peerUrls">[];
  readonly requests: Pick<PeerRequests, "hashKv">;
  /** Timeout of the request to each member. */
  readonly timeoutMs: number;
  readonly log: Logger;
}

/** A peer's hash, or an error if the peer returned one or the request failed. */
type PeerResponse =
  | { readonly id: bigint; readonly hash: PeerHash }
  | { readonly id: bigint; readonly hash: null; readonly error: RequestError | PeerRequestError };

async function queryPeers(ports: HashPorts, revision: number): Promise<readonly PeerResponse[]> {
  const responses: PeerResponse[] = [];
  for (const { id, peerUrls } of ports.members()) {
    if (id === ports.ownId) continue;
    try {
      const limits = { timeoutMs: ports.timeoutMs };
      responses.push({ id, hash: await ports.requests.hashKv(peerUrls, revision, limits) });
    } catch (error) {
      if (!(error instanceof RequestError || error instanceof PeerRequestError)) throw error;
      ports.log.warn("failed hash kv request", {
        "local-member-id": memberIdText(ports.ownId),
        "remote-peer-id": memberIdText(id),
        "requested-revision": revision,
        error: error.message,
      });
      responses.push({ id, hash: null, error });
    }
  }
  return responses;
}

export interface CompactionHashCheckPorts extends HashPorts {
  readonly timers: Timers;
  readonly isLeader: () => boolean;
  /** The hashes recorded by compactions, newest first. */
  readonly storedHashes: () => readonly StoredHash[];
  /**
   * Raises the CORRUPT alarm for a member. If the corrupt member cannot be identified, the ID is 0,
   * which stands for the whole cluster.
   */
  readonly raiseAlarm: (memberId: bigint) => void;
  /** Called if a check throws an unexpected error (a bug). */
  readonly failed: (error: unknown) => void;
}

export class CompactionHashCheck {
  readonly #ports: CompactionHashCheckPorts;
  readonly #intervalMs: number;
  #timer: TimerHandle | null = null;
  /** The newest revision at which all members had the same hash. */
  #verifiedRevision = 0;
  #isStopped = false;

  /** @param intervalMs - 0 disables the check */
  constructor(ports: CompactionHashCheckPorts, intervalMs: number) {
    this.#ports = ports;
    this.#intervalMs = intervalMs;
  }

  /** Schedules the check. Each delay starts when the previous check finishes. */
  start(): void {
    if (this.#intervalMs <= 0 || this.#isStopped) return;
    const { timers, isLeader, failed } = this.#ports;
    this.#timer = timers.after(this.#intervalMs, () => {
      const checked = isLeader() ? this.checkCompactHashes() : Promise.resolve();
      checked.then(() => this.start(), failed);
    });
  }

  /** Stops checking. A check in progress runs to completion but raises no alarm. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Runs one check of the hashes recorded by compactions. */
  async checkCompactHashes(): Promise<void> {
    const ports = this.#ports;
    let checkedCount = 0;
    for (const own of ports.storedHashes()) {
      if (own.hashRevision <= this.#verifiedRevision) break;
      checkedCount++;
      const responses = await queryPeers(ports, own.hashRevision);
      if (this.#isStopped) return;
      if (responses.length > 0 && this.#judge(own, responses)) break;
    }
    ports.log.info("finished compaction hash check", { "number-of-hashes-checked": checkedCount });
  }

  /**
   * Logs the result for one hash and raises any alarms. Returns true if older hashes can be
   * skipped.
   */
  #judge(own: StoredHash, peerHashes: readonly PeerResponse[]): boolean {
    const ports = this.#ports;
    const verdict = checkCompactHash({ ownId: ports.ownId, own, peerHashes });
    const fields = { revision: own.hashRevision, "compact-revision": own.compactRevision };
    switch (verdict.kind) {
      case "equal":
        this.#verifiedRevision = Math.max(this.#verifiedRevision, own.hashRevision);
        ports.log.info("successfully checked hash on whole cluster", fields);
        return true;
      case "incomplete":
        ports.log.warn(
          "skipped revision in compaction hash check; was not able to check all peers",
          fields,
        );
        return false;
      case "unknown culprit":
        ports.log.error(
          "Detected compaction hash mismatch but cannot identify the corrupted members, so intentionally set the memberID as 0",
          fields,
        );
        ports.raiseAlarm(0n);
        return true;
      case "culprits":
        for (const id of verdict.ids) {
          ports.log.error("Detected compaction hash mismatch", {
            ...fields,
            "corrupted-member-id": memberIdText(id),
          });
          ports.raiseAlarm(id);
        }
        return true;
    }
  }
}

type CompactVerdict =
  | { readonly kind: "equal" | "incomplete" | "unknown culprit" }
  | { readonly kind: "culprits"; readonly ids: readonly bigint[] };

function checkCompactHash(evidence: {
  readonly ownId: bigint;
  readonly own: StoredHash;
  readonly peerHashes: readonly PeerResponse[];
}): CompactVerdict {
  const { ownId, own, peerHashes } = evidence;
  const holders = new Map<number, bigint[]>([[own.hash, [ownId]]]);
  let comparedCount = 0;
  for (const { id, hash } of peerHashes) {
    if (hash === null || hash.compactRevision !== own.compactRevision) continue;
    comparedCount++;
    const ids = holders.get(hash.hash);
    if (ids === undefined) holders.set(hash.hash, [id]);
    else ids.push(id);
  }
  if (holders.size === 1) {
    return { kind: comparedCount === peerHashes.length ? "equal" : "incomplete" };
  }
  const quorum = Math.floor((peerHashes.length + 1) / 2) + 1;
  const majority = [...holders.values()].find((ids) => ids.length >= quorum);
  if (majority === undefined) return { kind: "unknown culprit" };
  const others = [...holders.values()].filter((ids) => ids !== majority);
  return { kind: "culprits", ids: others.flat() };
}
