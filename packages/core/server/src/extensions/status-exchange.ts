/**
 * The status that members exchange through `GET /kvorum/status` on the peer port: a few figures
 * about the replica, plus one section for each extension that publishes one. See
 * docs/spec/peer-protocol.md 8.8.
 */

import { KVORUM_VERSION } from "@kvorum/base";
import { PeerRequestError, type PeerRequests } from "@kvorum/peer";
import type { etcdserverpb } from "@kvorum/proto";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { MAX_STATUS_SECTION_BYTES, STATUS_TIMEOUT_MS } from "./limits.ts";

export interface PublishedStatus {
  /** The member's ID in hexadecimal, as `etcdctl member list` prints it. */
  readonly id: string;
  /** The etcd version that the member reports to clients. */
  readonly version: string;
  readonly kvorumVersion: string;
  /** The leader's ID in hexadecimal, or "0" while no leader is known. */
  readonly leaderId: string;
  /** Time since the last contact with a leader. */
  readonly leaderSilenceMs: number;
  /**
   * Whether the member is serving clients. During startup and shutdown, this is false and no
   * sections are published.
   */
  readonly isServing: boolean;
  readonly term: number;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly compactRevision?: number;
  readonly dbSizeBytes: number;
  readonly dbSizeInUseBytes: number;
  readonly quotaBytes: number;
  /** The last synced log entry, committed or not. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** A learner's lag. Absent on a voter, and if the lag is unknown. */
  readonly learnerLagMs?: number;
  /** Whether a WAL sync is at least five seconds old. */
  readonly isDiskStalled: boolean;
  /**
   * The sections, keyed by extension name. Validate a section before use, because it may come from
   * a member that runs a different Kvorum version.
   */
  readonly sections: Readonly<Record<string, unknown>>;
}

export type MemberReport = {
  readonly member: etcdserverpb.Member;
  readonly isLocal: boolean;
} & (
  | { readonly state: "reported"; readonly status: PublishedStatus }
  /** The member responded with 404: it is Go etcd or an earlier release of Kvorum. */
  | { readonly state: "unsupported" }
  | { readonly state: "unreachable"; readonly error: string }
);

interface Section {
  readonly read: () => unknown;
  readonly onError: (error: unknown) => void;
}

const FIELD_TYPES: Readonly<Record<keyof PublishedStatus, string>> = {
  id: "string",
  version: "string",
  kvorumVersion: "string",
  leaderId: "string",
  leaderSilenceMs: "number",
  isServing: "boolean",
  term: "number",
  committedIndex: "number",
  appliedIndex: "number",
  revision: "number",
  compactRevision: "number | undefined",
  dbSizeBytes: "number",
  dbSizeInUseBytes: "number",
  quotaBytes: "number",
  lastIndex: "number",
  lastTerm: "number",
  learnerLagMs: "number | undefined",
  isDiskStalled: "boolean",
  sections: "object",
};

export class StatusExchange {
  isServing = false;
  readonly #sections = new Map<string, Section>();

  /** @param onError - receives the error if `read` throws or its result is too large. */
  publish(name: string, read: () => unknown, onError: (error: unknown) => void): void {
    this.#sections.set(name, { read, onError });
  }

  local(member: GrpcMember): PublishedStatus {
    const { leaderId, term, committedIndex } = member.replica.status;
    const { store } = member;
    const { lastEntry, learnerLagMs } = member.replica;
    return {
      id: member.id.toString(16),
      version: member.replica.versions.server,
      kvorumVersion: KVORUM_VERSION,
      leaderId: leaderId.toString(16),
      // JSON cannot represent Infinity.
      leaderSilenceMs: Math.min(member.replica.leadership.leaderSilenceMs, Number.MAX_SAFE_INTEGER),
      isServing: this.isServing,
      term,
      committedIndex,
      appliedIndex: store.appliedIndex,
      revision: store.revision,
      compactRevision: store.compactRevision,
      dbSizeBytes: store.backend.sizeBytes,
      dbSizeInUseBytes: store.backend.sizeInUseBytes,
      quotaBytes: member.replica.quotaBackendBytes,
      lastIndex: lastEntry.index,
      lastTerm: lastEntry.term,
      isDiskStalled: member.replica.isDiskStalled,
      ...(member.replica.leadership.isLearner && Number.isFinite(learnerLagMs)
        ? { learnerLagMs }
        : {}),
      sections: this.isServing ? this.#readSections() : {},
    };
  }

  /**
   * Queries the status of all members concurrently. If a query fails, that member is reported as
   * unreachable.
   */
  cluster(local: GrpcMember, requests: Pick<PeerRequests, "status">): Promise<MemberReport[]> {
    return Promise.all(
      local.replica.membership
        .list()
        .map(async (member) =>
          member.ID === local.id
            ? { member, isLocal: true, state: "reported", status: this.local(local) }
            : await fetchReport(member, requests),
        ),
    );
  }

  /**
   * Reads the sections. Each one is serialized to JSON and parsed again, so that local and remote
   * readers see the same value.
   */
  #readSections(): Record<string, unknown> {
    const sections: Record<string, unknown> = {};
    for (const [name, { read, onError }] of this.#sections) {
      try {
        const json = JSON.stringify(read());
        if (Buffer.byteLength(json) > MAX_STATUS_SECTION_BYTES) {
          throw new Error(`the status section exceeds ${MAX_STATUS_SECTION_BYTES} bytes`);
        }
        sections[name] = JSON.parse(json);
      } catch (error) {
        onError(error);
      }
    }
    return sections;
  }
}

async function fetchReport(
  member: etcdserverpb.Member,
  requests: Pick<PeerRequests, "status">,
): Promise<MemberReport> {
  const remote = { member, isLocal: false };
  try {
    const status = await requests.status(member.peerURLs, { timeoutMs: STATUS_TIMEOUT_MS });
    if (!isPublishedStatus(status)) throw new PeerRequestError("the status is malformed");
    if (status.id !== member.ID.toString(16)) {
      throw new PeerRequestError("another member responds at this member's peer URL");
    }
    return { ...remote, state: "reported", status };
  } catch (error) {
    if (!(error instanceof PeerRequestError)) throw error;
    if (error.status === 404) return { ...remote, state: "unsupported" };
    return { ...remote, state: "unreachable", error: error.message };
  }
}

function isPublishedStatus(fields: object): fields is PublishedStatus {
  return Object.entries(FIELD_TYPES).every(([name, type]) => {
    const value: unknown = Reflect.get(fields, name);
    return value !== null && type.split(" | ").includes(typeof value);
  });
}
