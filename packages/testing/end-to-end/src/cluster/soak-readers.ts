/**
 * Clients that read large responses slowly or stop reading them. They use `node:http2` and
 * `node:http`, whose streams apply backpressure, because `RawClient` always reads at full speed.
 */

import { request as httpRequest } from "node:http";
import { connect, constants } from "node:http2";
import type { Readable } from "node:stream";
import { etcdMethod, pause } from "@kvorum/testkit";

export const GRPC_OK = 0;
export const GRPC_CANCELED = 1;
export const GRPC_DEADLINE_EXCEEDED = 4;
export const GRPC_RESOURCE_EXHAUSTED = 8;
export const GRPC_OUT_OF_RANGE = 11;
export const GRPC_INTERNAL = 13;
export const GRPC_UNAVAILABLE = 14;

export const READ_KINDS = [
  "KV/Range",
  "KV/RangeStream",
  "Maintenance/Snapshot",
  "gateway",
] as const;
export type ReadKind = (typeof READ_KINDS)[number];

/** How a read finished, as the status that a gRPC client would report. */
export interface ReadResult {
  readonly status: number;
  readonly message: string;
}

export interface PacedRead {
  readonly kind: ReadKind;
  readonly url: string;
  readonly range: { readonly key: Buffer; readonly rangeEnd: Buffer };
  /** Called after each chunk; the reader reads nothing until the promise resolves. */
  readonly afterChunk: (bytes: number) => Promise<void>;
}

/** Reads one whole response on a new connection. */
export function readPaced(read: PacedRead): Promise<ReadResult> {
  return read.kind === "gateway" ? readJson(read) : readGrpc(read);
}

/** An `afterChunk` that limits the reader to `bytesPerSecond`. */
export function throttle(bytesPerSecond: number): PacedRead["afterChunk"] {
  return (bytes) => pause((1000 * bytes) / bytesPerSecond);
}

async function readGrpc({ kind, url, range, afterChunk }: PacedRead): Promise<ReadResult> {
  const method = etcdMethod(kind);
  const message = method.request.encode(kind === "Maintenance/Snapshot" ? {} : range);
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  const session = connect(url);
  // Connection errors also fail the stream, which reports them below.
  session.on("error", () => {});
  const stream = session.request({
    ":method": "POST",
    ":path": method.path,
    "content-type": "application/grpc",
    te: "trailers",
  });
  let result: ReadResult | null = null;
  const onHeaders = (headers: { readonly [name: string]: unknown }): void => {
    const status = headers["grpc-status"];
    if (status === undefined) return;
    result = { status: Number(status), message: String(headers["grpc-message"] ?? "") };
  };
  stream.on("response", onHeaders).on("trailers", onHeaders);
  stream.end(Buffer.concat([prefix, message]));
  const error = await drain(stream, afterChunk);
  const { rstCode } = stream;
  // Node also sets an error code on the streams of a connection that was lost.
  const isConnectionLost = session.destroyed || session.closed;
  session.destroy();
  if (result !== null) return result;
  const status = isConnectionLost
    ? GRPC_UNAVAILABLE
    : (statusOfReset.get(rstCode) ?? GRPC_INTERNAL);
  return { status, message: `no status; RST_STREAM ${rstCode}; ${error}` };
}

/**
 * Maps RST_STREAM codes to gRPC statuses, per gRPC's HTTP/2 specification. All other codes map to
 * Internal.
 */
const statusOfReset: ReadonlyMap<number, number> = new Map([
  [constants.NGHTTP2_REFUSED_STREAM, GRPC_UNAVAILABLE],
  [constants.NGHTTP2_CANCEL, GRPC_CANCELED],
  [constants.NGHTTP2_ENHANCE_YOUR_CALM, GRPC_RESOURCE_EXHAUSTED],
]);

function readJson({ url, range, afterChunk }: PacedRead): Promise<ReadResult> {
  return new Promise((resolve) => {
    const request = httpRequest(`${url}/v3/kv/range`, { method: "POST", agent: false });
    request.on("error", ({ message }) => resolve({ status: GRPC_UNAVAILABLE, message }));
    request.on("response", (response) => {
      const { statusCode } = response;
      void drain(response, afterChunk).then((error) => {
        const complete = statusOfHttp.get(statusCode!) ?? GRPC_INTERNAL;
        const status = complete === GRPC_OK && error !== null ? GRPC_UNAVAILABLE : complete;
        resolve({ status, message: `HTTP ${statusCode}; ${error}` });
      });
    });
    const [key, rangeEnd] = [range.key.toString("base64"), range.rangeEnd.toString("base64")];
    request.end(JSON.stringify({ key, range_end: rangeEnd }));
  });
}

const statusOfHttp: ReadonlyMap<number, number> = new Map([
  [200, GRPC_OK],
  [429, GRPC_RESOURCE_EXHAUSTED],
  [503, GRPC_UNAVAILABLE],
  [504, GRPC_DEADLINE_EXCEEDED],
]);

/** Reads to the end. Returns the error that interrupted the stream, or null. */
async function drain(stream: Readable, afterChunk: PacedRead["afterChunk"]): Promise<unknown> {
  try {
    for await (const chunk of stream) await afterChunk((chunk as Buffer).length);
    return null;
  } catch (error) {
    return error;
  }
}
