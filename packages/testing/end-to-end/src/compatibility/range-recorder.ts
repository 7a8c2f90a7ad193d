/** A gRPC relay that records the key ranges for which its clients need permission. */

import { once } from "node:events";
import { connect, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { etcdserverpb as pb } from "@kvorum/proto";

export interface UsedRange {
  readonly access: "read" | "write";
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

const FRAME_HEADER_BYTES = 5;

export async function startRangeRecorder(memberUrl: string) {
  const ranges: UsedRange[] = [];
  const member = connect(memberUrl);
  const server = createServer().on("stream", (call: ServerHttp2Stream, headers) => {
    const forwarded = member.request(headers);
    let unread = Buffer.alloc(0);
    call.on("data", (chunk: Buffer) => {
      unread = Buffer.concat([unread, chunk]);
      while (unread.length >= FRAME_HEADER_BYTES) {
        const end = FRAME_HEADER_BYTES + unread.readUInt32BE(1);
        if (unread.length < end) break;
        ranges.push(...rangesOfCall(headers[":path"]!, unread.subarray(FRAME_HEADER_BYTES, end)));
        unread = unread.subarray(end);
      }
    });
    call.pipe(forwarded);
    let trailers = {};
    forwarded.on("trailers", (received) => {
      trailers = received;
    });
    forwarded.on("response", (response) => {
      if (call.closed) return;
      const endStream = "grpc-status" in response;
      call.respond(response, { endStream, waitForTrailers: !endStream });
      if (!endStream) forwarded.pipe(call);
    });
    call.on("wantTrailers", () => call.sendTrailers(trailers));
    for (const event of ["close", "error"]) call.on(event, () => forwarded.destroy());
    forwarded.on("error", (error) => call.destroy(error));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    ranges,
    [Symbol.dispose](): void {
      server.close();
      member.destroy();
    },
  };
}

function rangesOfCall(path: string, message: Uint8Array): UsedRange[] {
  switch (path.split("/").at(-1)) {
    case "Range":
      return rangesOf({ requestRange: pb.decodeRangeRequest(message) });
    case "Put":
      return rangesOf({ requestPut: pb.decodePutRequest(message) });
    case "DeleteRange":
      return rangesOf({ requestDeleteRange: pb.decodeDeleteRangeRequest(message) });
    case "Txn":
      return rangesOf({ requestTxn: pb.decodeTxnRequest(message) });
    case "Watch":
      return used("read", pb.decodeWatchRequest(message).createRequest);
    default:
      return [];
  }
}

function rangesOf(operation: Partial<pb.RequestOp>): UsedRange[] {
  const write = operation.requestPut ?? operation.requestDeleteRange;
  const { compare = [], success = [], failure = [] } = operation.requestTxn ?? {};
  return [
    ...used("write", write),
    ...used("read", write?.prevKv ? write : operation.requestRange),
    ...compare.flatMap((condition) => used("read", condition)),
    ...[...success, ...failure].flatMap(rangesOf),
  ];
}

function used(
  access: UsedRange["access"],
  request?: { key: Uint8Array; rangeEnd?: Uint8Array } | null,
): UsedRange[] {
  return request
    ? [{ access, key: request.key, rangeEnd: request.rangeEnd ?? new Uint8Array(0) }]
    : [];
}
