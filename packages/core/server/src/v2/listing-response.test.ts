import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { RequestError } from "@kvorum/proto";
import type { HttpExchange } from "../http/exchange.ts";
import type { RunSliced } from "../services/maintenance.ts";
import { respondWithListing } from "./listing-response.ts";

/** A fake client that accepts one chunk and then applies backpressure until `drain` is called. */
class SlowExchange {
  readonly method: string;
  readonly headers: [string, string][] = [];
  readonly written: string[] = [];
  readonly bufferedBytes = 5;
  takenBytes = 0;
  isDestroyed = false;
  status = 0;
  isEnded = false;
  drain = (): void => assert.fail("nobody waits for room");
  gone = (): void => assert.fail("nobody minds the client");

  constructor(method: string) {
    this.method = method;
  }

  setHeader(name: string, value: string): void {
    this.headers.push([name, value]);
  }
  begin(status: number): void {
    this.status = status;
  }
  write(data: string | Uint8Array): boolean {
    this.written.push(typeof data === "string" ? data : Buffer.from(data).toString());
    return false;
  }
  respond(status: number, body: string): void {
    this.begin(status);
    this.write(body);
    this.end();
  }
  destroy(): void {
    this.isDestroyed = true;
  }
  end(): void {
    this.isEnded = true;
  }
  onDrain(callback: () => void): void {
    this.drain = callback;
  }
  onGone(callback: () => void): void {
    this.gone = callback;
  }
}

function respond(
  method: string,
  render: (write: (chunk: string) => void) => Generator<void> | null,
) {
  const exchange = new SlowExchange(method);
  const time = new FakeTime();
  const job = { step: () => {}, fail: (_error: unknown) => {}, isCancelled: false };
  const run: RunSliced = (generator, done, failed) => {
    job.step = () => {
      const { done: isDone, value } = generator.next();
      if (isDone === true) done(value);
    };
    job.fail = failed;
    job.step();
    return () => {
      job.isCancelled = true;
    };
  };
  const isLong = respondWithListing(exchange as Partial<HttpExchange> as HttpExchange, {
    jobs: { run },
    timers: time,
    render,
    headers: () => [["X-Etcd-Index", "7"]],
  });
  return { exchange, job, isLong, time };
}

function* twoPieces(write: (chunk: string) => void): Generator<void, void> {
  write('{"\xc3\xa9":');
  yield;
  write("1}");
}

test("a long listing sets Content-Length and respects backpressure", () => {
  const { exchange, job, isLong } = respond("GET", twoPieces);
  assert.equal(isLong, true);
  assert.equal(exchange.status, 0);
  job.step();
  assert.equal(exchange.status, 200);
  assert.deepEqual(exchange.headers, [
    ["X-Etcd-Index", "7"],
    ["Content-Length", "9"],
  ]);
  assert.deepEqual(exchange.written, ['{"é":']);
  exchange.drain();
  assert.equal(exchange.isEnded, false);
  exchange.drain();
  assert.equal(exchange.written.join(""), '{"é":1}\n');
  assert.equal(exchange.isEnded, true);
});

test("a long listing disconnects a stalled client but not a slow one", () => {
  const { exchange, job, time } = respond("GET", twoPieces);
  job.step();
  exchange.takenBytes = 1;
  time.advance(60_000);
  assert.equal(exchange.isDestroyed, false);
  time.advance(60_000);
  assert.equal(exchange.isDestroyed, true);
});

test("HEAD returns only the length of a long listing", () => {
  const { exchange, job } = respond("HEAD", twoPieces);
  job.step();
  assert.deepEqual(exchange.headers.at(-1), ["Content-Length", "9"]);
  assert.deepEqual(exchange.written, [""]);
});

test("a long listing is canceled if the client disconnects, and fails if the member stops", () => {
  const { exchange, job } = respond("GET", twoPieces);
  exchange.gone();
  assert.equal(job.isCancelled, true);
  job.fail(new RequestError("Stopped"));
  assert.equal(exchange.status, 500);
  assert.match(exchange.written.join(""), /^\{"errorCode":300,.*server stopped/);
});

test("a short listing is left to the caller", () => {
  const { exchange, isLong } = respond("GET", () => null);
  assert.equal(isLong, false);
  assert.deepEqual([exchange.status, exchange.headers], [0, []]);
});
