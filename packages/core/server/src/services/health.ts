/**
 * The grpc.health.v1 service. The empty service name stands for the whole server, and is the only
 * known name. The status is SERVING as soon as the port responds. If the StopGRPCServiceOnDefrag
 * feature gate is enabled, the status is NOT_SERVING during defragmentation. docs/spec/api.md 1
 * notes.
 *
 * The messages are tiny, so they are encoded and decoded by hand:
 * - HealthCheckRequest {1 service string}
 * - HealthCheckResponse {1 status enum, SERVING = 1, NOT_SERVING = 2, SERVICE_UNKNOWN = 3}
 * - HealthListResponse {1 statuses map<string, HealthCheckResponse>}
 */

import { bytesToUtf8 } from "@kvorum/base";
import type { GrpcRoutes, StreamCall } from "@kvorum/http2";
import { Reader, RequestError } from "@kvorum/proto";
import type { GrpcMember } from "../calls/grpc-member.ts";
import type { LongLivedStreams } from "../calls/long-lived-streams.ts";
import { GatedRoutes, streamGate } from "../calls/unary.ts";

const service = "/grpc.health.v1.Health";
const SERVING = new Uint8Array([0x08, 1]);
const SERVICE_UNKNOWN = new Uint8Array([0x08, 3]);
const NOT_SERVING = new Uint8Array([0x08, 2]);

/** The server's overall serving status and the streams that watch it. */
export class HealthState {
  /**
   * The number of interruptions in progress. This is not a boolean because interruptions can
   * overlap.
   */
  #interruptionsCount = 0;
  readonly #watching = new Set<StreamCall>();

  get status(): Uint8Array {
    return this.#interruptionsCount === 0 ? SERVING : NOT_SERVING;
  }

  /** Reports NOT_SERVING until `work` settles. */
  async interruptedBy<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#interruptionsCount++ === 0) this.#tell();
    try {
      return await work();
    } finally {
      if (--this.#interruptionsCount === 0) this.#tell();
    }
  }

  #tell(): void {
    for (const call of this.#watching) call.send(this.status);
  }

  watch(call: StreamCall): void {
    this.#watching.add(call);
    call.onCancel(() => this.unwatch(call));
    call.send(this.status);
  }

  unwatch(call: StreamCall): void {
    this.#watching.delete(call);
  }
}

export function registerHealth(
  routes: GrpcRoutes,
  member: GrpcMember,
  { health, longLived }: { readonly health: HealthState; readonly longLived: LongLivedStreams },
): void {
  const gated = new GatedRoutes(routes, member, service);
  gated.unary("Check", decodeService, (name, call) => {
    if (name !== "") throw new RequestError("UnknownService");
    call.respond(health.status);
  });

  // The response is one map entry. Its key is the empty string and is omitted, and its value is the
  // status.
  gated.unary("List", decodeService, (_name, call) =>
    call.respond(Uint8Array.of(0x0a, 0x04, 0x12, 0x02, ...health.status)),
  );

  gated.serverStream("Watch", streamGate, (bytes, call) => {
    if (decodeService(bytes) === "") health.watch(call);
    else call.send(SERVICE_UNKNOWN);
    longLived.add(call, () => health.unwatch(call));
  });
}

function decodeService(bytes: Uint8Array): string {
  const reader = new Reader(bytes);
  let name = "";
  while (reader.position < bytes.length) {
    const tag = reader.tag();
    if (tag === 0x0a) name = bytesToUtf8(reader.bytes());
    else reader.skip(tag);
  }
  return name;
}
