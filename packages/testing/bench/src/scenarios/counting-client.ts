/**
 * A client that requests large responses with Node's HTTP/2 client and only counts their bytes. If
 * it assembled responses of hundreds of megabytes, it would be slower than either server.
 */

import { type ClientHttp2Session, connect, constants, type IncomingHttpHeaders } from "node:http2";
import { prefixEnd } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { LoadError } from "../load-run.ts";

/** The size to which the flow-control windows of Go's gRPC client grow. */
const WINDOW_BYTES = 16 << 20;
const MESSAGE_PREFIX_BYTES = 5;
/** An idle timeout long enough that only a hang reaches it. */
const SILENCE_LIMIT_MS = 600_000;

export interface PrefixRead {
  readonly prefix: string;
  readonly keysOnly: boolean;
  /** The minimum size of a correct response. */
  readonly leastBytes: number;
}

export function prefixRange(prefix: string): { key: Buffer; rangeEnd: Buffer } {
  const key = Buffer.from(prefix);
  return { key, rangeEnd: Buffer.from(prefixEnd(key)) };
}

export class CountingClient {
  readonly #session: ClientHttp2Session;

  constructor(port: number) {
    const session = connect(`http://127.0.0.1:${port}`, {
      settings: { initialWindowSize: WINDOW_BYTES },
    });
    session.once("connect", () => session.setLocalWindowSize(WINDOW_BYTES));
    // Session errors can be ignored here, because they also fail the current read and the next one.
    session.on("error", () => {});
    this.#session = session;
  }

  /** Resolves with the size of the response in bytes. @throws LoadError */
  read({ prefix, keysOnly, leastBytes }: PrefixRead): Promise<number> {
    const request = etcdserverpb.encodeRangeRequest({ ...prefixRange(prefix), keysOnly });
    return this.call("KV/Range", request, leastBytes);
  }

  /**
   * Calls any method and resolves with the response size. A watch never finishes, so it is
   * cancelled once `leastBytes` bytes have been received.
   */
  call(method: string, request: Uint8Array, leastBytes = 0): Promise<number> {
    const isEndless = method === "Watch/Watch";
    const head = Buffer.alloc(MESSAGE_PREFIX_BYTES);
    head.writeUInt32BE(request.length, 1);
    return new Promise((resolve, reject) => {
      const fail = (reason: string): void => reject(new LoadError(`${method} failed: ${reason}`));
      const stream = this.#session.request({
        ":method": "POST",
        ":path": `/etcdserverpb.${method}`,
        "content-type": "application/grpc",
        te: "trailers",
      });
      const fields: IncomingHttpHeaders = {};
      let bytes = -MESSAGE_PREFIX_BYTES;
      stream.on("response", (headers) => Object.assign(fields, headers));
      stream.on("trailers", (trailers) => Object.assign(fields, trailers));
      stream.on("data", (chunk: Buffer) => {
        bytes += chunk.length;
        if (!isEndless || bytes < leastBytes) return;
        resolve(bytes);
        stream.close(constants.NGHTTP2_CANCEL);
      });
      stream.on("error", (error: Error) => fail(error.message));
      stream.on("close", () => {
        if (fields["grpc-status"] !== "0") fail(String(fields["grpc-message"] ?? "no status"));
        else if (bytes < leastBytes) fail(`${bytes} bytes, not ${leastBytes}`);
        else resolve(bytes);
      });
      stream.setTimeout(SILENCE_LIMIT_MS, () => fail("no response"));
      stream.write(Buffer.concat([head, request]));
      if (!isEndless) stream.end();
    });
  }

  close(): void {
    this.#session.destroy();
  }
}
