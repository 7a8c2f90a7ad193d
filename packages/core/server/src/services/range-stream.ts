/** Sends the response of RangeStream (docs/spec/api.md 3.3), no faster than the client accepts it. */

import { EMPTY_BYTES } from "@kvorum/base";
import type { StreamCall } from "@kvorum/http2";
import type { ChunkedCall } from "@kvorum/member";
import { type etcdserverpb, int64Size, Writer } from "@kvorum/proto";
import { checkRangeStream, isSortedRange } from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { failStream } from "../calls/unary.ts";
import { largeReadCaller } from "./large-read-caller.ts";
import type { RunSliced } from "./maintenance.ts";
import { runRepeatable } from "./repeatable-job.ts";

export function streamRange(
  member: GrpcMember,
  request: etcdserverpb.RangeRequest,
  call: StreamCall,
  runSliced: RunSliced,
): void {
  const caller = member.callers.of(call);
  if (caller !== null) member.store.auth.checkRange(caller, request);
  checkRangeStream(request);
  const reader = largeReadCaller(member, call, asChunkedCall(call));
  if (isSortedRange(request)) {
    // The sorted keys stay in memory until the last chunk, so they count toward the read budget.
    member.replica.largeReads.serve(request, reader);
    return;
  }
  const stream = member.store.rangeStream(request, {
    maxRequestBytes: member.settings.maxRequestBytes,
  });
  function* send(): Generator<void, void> {
    while (call.isOpen) {
      const chunk = yield* stream.nextInSlices();
      reader.checkAgain();
      if (chunk === null) {
        call.end();
        return;
      }
      const header = chunk.revision > 0 ? reader.header(chunk.revision) : EMPTY_BYTES;
      if (!sendChunk(call, header, chunk.body)) return;
      yield;
    }
  }
  let stop = (): void => {};
  const pump = (): void => {
    stop = runRepeatable(
      runSliced,
      send,
      () => {},
      (error) => failStream(member, call, error),
    );
  };
  call.onCancel(() => stop());
  call.onDrain(pump);
  pump();
}

/**
 * Sends each part of a RangeResponse as a message of the stream. A part consists of whole fields.
 * The first part is the header, which is held back and sent with the last message.
 */
function asChunkedCall(call: StreamCall): ChunkedCall {
  let header: Uint8Array | null = null;
  let remainingBytes = 0;
  return {
    peer: call.peer,
    requester: call.requester,
    get isOpen() {
      return call.isOpen;
    },
    onCancel: (callback) => call.onCancel(callback),
    onDrain: (callback) => call.onDrain(callback),
    respondInParts: (messageBytes) => {
      remainingBytes = messageBytes;
    },
    respondPart: (part) => {
      const body = header === null ? EMPTY_BYTES : part;
      header ??= part;
      remainingBytes -= part.length;
      if (remainingBytes > 0) return body.length === 0 || sendChunk(call, EMPTY_BYTES, body);
      sendChunk(call, header, body);
      call.end();
      return false;
    },
  };
}

/** Sends a RangeStreamResponse, whose field 1 is the RangeResponse. */
function sendChunk(call: StreamCall, header: Uint8Array, body: Uint8Array): boolean {
  const length = header.length + body.length;
  const writer = new Writer(1 + int64Size(length) + header.length);
  writer.byte(0x0a);
  writer.int64(length);
  writer.buffer.set(header, writer.position);
  writer.position += header.length;
  return call.sendJoined(writer.finish(), body);
}
