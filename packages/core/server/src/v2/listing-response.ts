/**
 * Sends a long listing, or an event with long values, as a response. The body is rendered
 * incrementally. Rendering finishes before the response starts, so that Content-Length is known.
 * The body is then sent as fast as the client reads it.
 */

import type { Timers } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import { OutputStall } from "../http/buffers/output-stall.ts";
import type { HttpExchange } from "../http/exchange.ts";
import type { RunSliced } from "../services/maintenance.ts";
import { respondKeyError } from "./key-errors.ts";
import { OUTPUT_STALL_MS } from "./limits.ts";

export interface ListingResponseOptions {
  readonly jobs: { readonly run: RunSliced };
  readonly timers: Timers;
  /** The HTTP status. Defaults to 200. */
  readonly status?: number;
  /**
   * Returns a generator that renders the response and passes each chunk to `write`, as a byte string.
   * Returns null if the response is too short to need incremental rendering.
   */
  readonly render: (write: (chunk: string) => void) => Generator<void, void> | null;
  /** Returns the response headers. Called once, at the moment the listing's state is captured. */
  readonly headers: () => readonly (readonly [name: string, value: string])[];
  /**
   * Returns whether there is enough memory for the next chunk. If not, the request fails. By
   * default, every chunk is admitted.
   */
  readonly admits?: (sizeBytes: number) => boolean;
}

/**
 * Sends a response that is long enough to need incremental rendering. Otherwise sends nothing and
 * returns false.
 */
export function respondWithListing(
  exchange: HttpExchange,
  options: ListingResponseOptions,
): boolean {
  const chunks: string[] = [];
  let sizeBytes = 0;
  const write = (chunk: string): void => {
    chunks.push(chunk);
    sizeBytes += chunk.length;
  };
  const rendering = options.render((chunk) => {
    if (options.admits?.(chunk.length) === false) throw new RequestError("MemoryExhausted");
    write(chunk);
  });
  if (rendering === null) return false;
  const headers = options.headers();
  const cancel = options.jobs.run(
    rendering,
    () => {
      write("\n");
      for (const [name, value] of headers) exchange.setHeader(name, value);
      exchange.setHeader("Content-Length", String(sizeBytes));
      const { status = 200, timers } = options;
      if (exchange.method === "HEAD") exchange.respond(status, "");
      else send(exchange, chunks, { status, timers });
    },
    (error) => {
      // The heap is full, or the member is stopping or installing a snapshot.
      if (!(error instanceof RequestError)) throw error;
      respondKeyError(exchange, error);
    },
  );
  exchange.onGone(cancel);
  return true;
}

function send(
  exchange: HttpExchange,
  chunks: string[],
  { status, timers }: { readonly status: number; readonly timers: Timers },
): void {
  const stall = new OutputStall({ exchange, timers, limitMs: OUTPUT_STALL_MS });
  // Reverse the chunks, so that pop() takes them in order and each one is released once it is sent.
  chunks.reverse();
  const sendMore = (): void => {
    for (let chunk = chunks.pop(); chunk !== undefined; chunk = chunks.pop()) {
      const hasCapacity = exchange.write(Buffer.from(chunk, "latin1"));
      if (!hasCapacity) stall.watch();
      if (!hasCapacity && chunks.length > 0) return;
    }
    exchange.end();
  };
  exchange.onDrain(() => {
    stall.stop();
    sendMore();
  });
  exchange.onGone(() => stall.stop());
  exchange.begin(status);
  sendMore();
}
