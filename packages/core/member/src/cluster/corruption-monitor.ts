/**
 * Corruption detection: three checks that compare the members' key-value hashes. docs/spec/apply.md
 * 6.4.
 *
 *   initial       every member, before it serves; a mismatch aborts startup
 *   periodic      the leader, every --corrupt-check-time; raises the CORRUPT alarm
 *   compact hash  the leader, every --compact-hash-check-time; compares the hashes recorded
 *                 by compactions to identify members that differ from the majority
 *
 * Members that do not respond, are behind, or have a different compact revision are skipped.
 * Missing data is never reported as corruption.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import { type PeerHash, PeerRequestError, type PeerRequests } from "@kvorum/peer";
import { RequestError } from "@kvorum/proto";
import { memberIdText, type StoredHash } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { QueriedMember } from "./member-versions.ts";

export interface HashPorts {
  readonly ownId: bigint;
  /** All members, including this one. */
  readonly members: () => readonly QueriedMember[];
  /** Computes the local HashKV at the current revision. Rejects with a RequestError. */
  readonly hashNow: () => Promise<StoredHash>;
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

/**
 * Runs the initial check. Resolves with etcd's error message if the member must not serve,
 * otherwise null.
 */
export async function checkBeforeServing(ports: HashPorts): Promise<string | null> {
  const { log, timeoutMs } = ports;
  const ownText = memberIdText(ports.ownId);
  const fields = { "local-member-id": ownText };
  log.info("starting initial corruption check", { ...fields, timeout: `${timeoutMs / 1000}s` });
  let own: StoredHash;
  try {
    own = await ports.hashNow();
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    return `${ownText} failed to fetch hash (${error.message})`;
  }
  let differCount = 0;
  for (const response of await queryPeers(ports, own.hashRevision)) {
    const remote = { ...fields, "remote-peer-id": memberIdText(response.id) };
    if (response.hash === null) {
      const reason = whyUnfit(response.error);
      if (reason !== null) log.warn(reason, remote);
      continue;
    }
    const { hash, compactRevision } = response.hash;
    if (hash === own.hash) continue;
    const values = {
      ...remote,
      "local-member-revision": own.hashRevision,
      "local-member-compact-revision": own.compactRevision,
      "local-member-hash": own.hash,
      "remote-peer-compact-revision": compactRevision,
      "remote-peer-hash": hash,
    };
    if (compactRevision === own.compactRevision) {
      log.warn("found different hash values from remote peer", values);
      differCount++;
    } else log.warn("found different compact revision values from remote peer", values);
  }
  if (differCount > 0) return `${ownText} found data inconsistency with peers`;
  log.info("initial corruption checking passed; no corruption", fields);
  return null;
}

function whyUnfit(error: RequestError | PeerRequestError): string | null {
  if (!(error instanceof RequestError)) return null;
  switch (error.code) {
    case "FutureRev":
      return "cannot fetch hash from slow remote peer";
    case "Compacted":
      return "cannot fetch hash from remote peer; local member is behind";
    case "ClusterIDMismatch":
      return "cluster ID mismatch";
    default:
      return null;
  }
}

export interface CorruptionMonitorPorts extends HashPorts {
  readonly timers: Timers;
  readonly isLeader: () => boolean;
  /** Resolves once this member has applied all committed entries. Rejects with RequestError. */
  readonly linearizableRead: () => Promise<void>;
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

export interface CorruptionMonitorOptions {
  /** Interval between periodic checks; 0 disables them. */
  readonly periodicMs: number;
  /** Interval between compact hash checks; 0 disables them. */
  readonly compactHashMs: number;
}

export class CorruptionMonitor {
  readonly #ports: CorruptionMonitorPorts;
  readonly #options: CorruptionMonitorOptions;
  readonly #timers = new Set<TimerHandle>();
  /** The newest revision at which all members had the same hash. */
  #verifiedRevision = 0;
  #isStopped = false;

  constructor(ports: CorruptionMonitorPorts, options: CorruptionMonitorOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  start(): void {
    this.#arm(this.#options.periodicMs, () => this.checkPeriodically());
    this.#arm(this.#options.compactHashMs, () => this.checkCompactHashes());
  }

  /** Stops checking. A check in progress runs to completion but raises no alarm. */
  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }

  /** Schedules `check` repeatedly. Each delay starts when the previous check finishes. */
  #arm(pauseMs: number, check: () => Promise<void>): void {
    if (pauseMs <= 0 || this.#isStopped) return;
    const timer = this.#ports.timers.after(pauseMs, () => {
      this.#timers.delete(timer);
      const checked = this.#ports.isLeader() ? check() : Promise.resolve();
      checked
        .catch((error: unknown) => {
          if (!(error instanceof RequestError)) this.#ports.failed(error);
          else this.#ports.log.warn("failed to check hash KV", { error: error.message });
        })
        .finally(() => this.#arm(pauseMs, check));
    });
    this.#timers.add(timer);
  }

  /** Runs one periodic check. Rejects with RequestError if the local state cannot be read. */
  async checkPeriodically(): Promise<void> {
    const ports = this.#ports;
    const first = await ports.hashNow();
    const peerHashes = await queryPeers(ports, first.hashRevision);
    await ports.linearizableRead();
    const second = await ports.hashNow();
    if (this.#isStopped) return;
    const accused = accuse({ ownId: ports.ownId, first, second, peerHashes });
    for (const { id, message } of accused) {
      ports.log.warn(message, {
        "remote-peer-id": memberIdText(id),
        "leader-revision": second.hashRevision,
        "leader-compact-revision": second.compactRevision,
      });
    }
    // Raise an alarm only for the first mismatch. It proves corruption, and any other mismatches
    // would be consequences of it.
    if (accused.length > 0) ports.raiseAlarm(accused[0]!.id);
    const checkedCount = peerHashes.filter(({ hash }) => hash !== null).length;
    ports.log.info("finished peer corruption check", { "number-of-peers-checked": checkedCount });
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

interface Accusation {
  readonly id: bigint;
  readonly message: string;
}

/** Returns the members whose state is inconsistent, in order of detection. */
function accuse(evidence: {
  readonly ownId: bigint;
  readonly first: StoredHash;
  readonly second: StoredHash;
  readonly peerHashes: readonly PeerResponse[];
}): readonly Accusation[] {
  const { ownId, first, second, peerHashes } = evidence;
  const found: Accusation[] = [];
  if (
    second.hash !== first.hash &&
    second.hashRevision === first.hashRevision &&
    second.compactRevision === first.compactRevision
  ) {
    found.push({ id: ownId, message: "found hash mismatch" });
  }
  for (const { id, hash } of peerHashes) {
    if (hash === null) continue;
    // The leader has applied every entry that the peer had applied when it responded, so the peer's
    // revision cannot be higher.
    if (hash.revision > second.hashRevision) {
      const message = "revision from follower must be less than or equal to leader's";
      found.push({ id, message });
    }
    if (hash.compactRevision > second.compactRevision) {
      const message = "compact revision from follower must be less than or equal to leader's";
      found.push({ id, message });
    }
    if (hash.compactRevision === first.compactRevision && hash.hash !== first.hash) {
      found.push({ id, message: "same compact revision then hashes must match" });
    }
  }
  return found;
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
