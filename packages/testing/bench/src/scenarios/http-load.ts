/** A closed-loop HTTP/1.1 load on raw sockets. Node's HTTP client would cost more CPU than the server. */

import { connect } from "node:net";
import { LatencyHistogram } from "../latency-histogram.ts";
import { LoadError } from "../load-run.ts";

export interface HttpLoad {
  readonly port: number;
  readonly connections: number;
  readonly durationMs: number;
  /** Returns the next request, as built by `httpRequest`. */
  readonly next: () => Buffer;
  /**
   * The minimum size of a response body. The run fails if a body is smaller than this, or if the
   * status is neither 200 nor 201.
   */
  readonly minBodyBytes: number;
}

export function httpRequest(method: string, target: string, body = ""): Buffer {
  const length = method === "GET" ? "" : `Content-Length: ${Buffer.byteLength(body)}\r\n`;
  return Buffer.from(`${method} ${target} HTTP/1.1\r\nHost: localhost\r\n${length}\r\n${body}`);
}

/** @throws LoadError */
export async function runHttpLoad(load: HttpLoad) {
  const latencies = new LatencyHistogram();
  const startMs = performance.now();
  await Promise.all(
    Array.from({ length: load.connections }, () =>
      runConnection(load, startMs + load.durationMs, latencies),
    ),
  );
  return {
    count: latencies.count,
    perSecond: (latencies.count * 1000) / (performance.now() - startMs),
    p50Us: latencies.percentileUs(0.5),
    p99Us: latencies.percentileUs(0.99),
  };
}

function runConnection(load: HttpLoad, endMs: number, latencies: LatencyHistogram): Promise<void> {
  return new Promise((resolve, reject) => {
    let received = "";
    let sentMs = 0;
    const send = (): void => {
      received = "";
      sentMs = performance.now();
      socket.write(load.next());
    };
    const socket = connect({ host: "127.0.0.1", port: load.port, noDelay: true }, send);
    socket.on("error", reject).on("close", () => reject(new LoadError("the connection closed")));
    socket.setEncoding("latin1").on("data", (chunk: string) => {
      received += chunk;
      const bodyBytes = completeBodyBytes(received);
      if (bodyBytes === null) return;
      if (!/^HTTP\/1.1 20[01] /.test(received) || bodyBytes < load.minBodyBytes) {
        socket.destroy(new LoadError(`unexpected response:\n${received.slice(0, 1000)}`));
        return;
      }
      const nowMs = performance.now();
      latencies.record((nowMs - sentMs) * 1000);
      if (nowMs < endMs) {
        send();
      } else {
        resolve();
        socket.destroy();
      }
    });
  });
}

/** Returns the size of the body, including any chunk headers, or null while it is incomplete. */
function completeBodyBytes(response: string): number | null {
  const headersEnd = response.indexOf("\r\n\r\n");
  if (headersEnd < 0) return null;
  const bodyBytes = response.length - headersEnd - 4;
  const length = /\r\ncontent-length: (\d+)/i.exec(response.slice(0, headersEnd))?.[1];
  const isComplete =
    length === undefined ? /\r\n0\r\n(.+\r\n)*\r\n$/.test(response) : bodyBytes >= Number(length);
  return isComplete ? bodyBytes : null;
}
