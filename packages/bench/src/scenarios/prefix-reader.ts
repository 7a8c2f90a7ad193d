/**
 * Reads whole prefixes with Node's own HTTP/2 client, and counts the bytes of the answers instead of
 * keeping them: a client that puts hundreds of megabytes together is slower than either server.
 */

import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import { etcdserverpb } from "@kvorum/proto";
import { LoadError } from "../load-run.ts";

/** What the windows of Go's gRPC client grow to. */
const WINDOW_BYTES = 16 << 20;
const MESSAGE_PREFIX_BYTES = 5;
/** Without a byte: only a hang takes so long. */
const SILENCE_LIMIT_MS = 600_000;

export interface PrefixRead {
  readonly prefix: string;
  readonly keysOnly: boolean;
  /** A shorter answer is a wrong one. */
  readonly leastBytes: number;
}

export class PrefixReader {
  readonly #session: ClientHttp2Session;

  constructor(port: number) {
    const session = connect(`http://127.0.0.1:${port}`, {
      settings: { initialWindowSize: WINDOW_BYTES },
    });
    session.once("connect", () => session.setLocalWindowSize(WINDOW_BYTES));
    // The read that is under way fails as well, and so does the next one.
    session.on("error", () => {});
    this.#session = session;
  }

  /** Resolves with the bytes of the answer. @throws LoadError */
  read({ prefix, keysOnly, leastBytes }: PrefixRead): Promise<number> {
    const key = Buffer.from(prefix);
    const rangeEnd = Buffer.from(key);
    rangeEnd[rangeEnd.length - 1]!++;
    const request = etcdserverpb.encodeRangeRequest({ key, rangeEnd, keysOnly });
    const head = Buffer.alloc(MESSAGE_PREFIX_BYTES);
    head.writeUInt32BE(request.length, 1);
    return new Promise((resolve, reject) => {
      const fail = (reason: string): void =>
        reject(new LoadError(`a large read failed: ${reason}`));
      const stream = this.#session.request({
        ":method": "POST",
        ":path": "/etcdserverpb.KV/Range",
        "content-type": "application/grpc",
        te: "trailers",
      });
      const fields: IncomingHttpHeaders = {};
      let bytes = -MESSAGE_PREFIX_BYTES;
      stream.on("response", (headers) => Object.assign(fields, headers));
      stream.on("trailers", (trailers) => Object.assign(fields, trailers));
      stream.on("data", (chunk: Buffer) => {
        bytes += chunk.length;
      });
      stream.on("error", (error: Error) => fail(error.message));
      stream.on("close", () => {
        if (fields["grpc-status"] !== "0") fail(String(fields["grpc-message"] ?? "no status"));
        else if (bytes < leastBytes) fail(`${bytes} bytes, not ${leastBytes}`);
        else resolve(bytes);
      });
      stream.setTimeout(SILENCE_LIMIT_MS, () => fail("no answer"));
      stream.end(Buffer.concat([head, request]));
    });
  }

  close(): void {
    this.#session.destroy();
  }
}
