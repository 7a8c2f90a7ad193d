/**
 * Applies the request size limit, the quota, the NOSPACE alarm and the memory limits to v2 writes.
 * The checks run before a write is proposed. Go members apply every v2 entry unconditionally, so
 * rejecting one during apply would make the members diverge.
 *
 * Deletes and TTL refreshes add no data and are always admitted, like their v3 counterparts.
 */

import type { KeyspaceSettled } from "@kvorum/member";
import { RequestError } from "@kvorum/proto";
import type { KeyspaceRequest } from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import type { ExchangeOrigin } from "./exchange-origin.ts";
import { MAX_PARENT_PATHS_BYTES, V2_HEAP_SHARE } from "./limits.ts";

export class WriteAdmission {
  readonly #member: GrpcMember;
  /** The expected growth of the v2 store from in-flight writes, in bytes. */
  #pendingBytes = 0;

  constructor(member: GrpcMember) {
    this.#member = member;
  }

  /** Proposes the request if it is within the limits. Otherwise calls `settled` with the error. */
  propose(request: KeyspaceRequest, origin: ExchangeOrigin, settled: KeyspaceSettled): void {
    const member = this.#member;
    const isWanted = (): boolean => origin.isOpen;
    if (request.method === "DELETE" || request.isRefresh === true) {
      member.replica.keyspace.propose(request, settled, isWanted, origin);
      return;
    }
    const { path = "", value = "" } = request;
    // POST creates a child of the path. The child's generated name is short, so its size is
    // ignored.
    const target = request.method === "POST" ? `${path}/\0` : path;
    const growthBytes = Math.max(0, member.store.keyspace.growthOf(target, value));
    const error = this.#check(request, growthBytes);
    if (error !== null) {
      settled(error, null);
      return;
    }
    this.#pendingBytes += growthBytes;
    member.replica.keyspace.propose(
      request,
      (...outcome) => {
        this.#pendingBytes -= growthBytes;
        settled(...outcome);
      },
      isWanted,
      origin,
    );
  }

  #check(request: KeyspaceRequest, growthBytes: number): RequestError | null {
    const member = this.#member;
    const { store, heap } = member;
    const { path = "", value = "", previousValue = "" } = request;
    const requestBytes = path.length + value.length + previousValue.length;
    if (requestBytes > member.settings.maxRequestBytes) return new RequestError("RequestTooLarge");
    if (parentPathsBytes(path) > MAX_PARENT_PATHS_BYTES) return new RequestError("RequestTooLarge");
    if (store.alarms.hasNoSpace) return new RequestError("NoSpace");
    if (growthBytes > 0) {
      const sizeBytes = store.keyspace.sizeBytes + this.#pendingBytes + growthBytes;
      if (sizeBytes > heap.limitBytes * V2_HEAP_SHARE) return new RequestError("V2StoreFull");
      if (!heap.admits("data", growthBytes)) return new RequestError("MemoryExhausted");
    }
    // The backend stores both the node and its history event.
    return member.admitWrite(growthBytes + requestBytes) ? null : new RequestError("NoSpace");
  }
}

function parentPathsBytes(path: string): number {
  let bytes = 0;
  for (let end = path.indexOf("/"); end >= 0; end = path.indexOf("/", end + 1)) bytes += end;
  return bytes;
}
