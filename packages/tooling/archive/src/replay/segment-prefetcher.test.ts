import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Archive } from "../archive/archive.ts";
import { S3Error } from "../destination/s3-client.ts";
import { ObjectError } from "../errors.ts";
import type { Segment } from "../format/segment.ts";
import { PREFETCH_BYTES, PREFETCH_SEGMENTS } from "../limits.ts";
import { MemoryDestination } from "../testing/memory-destination.ts";
import { SketchedArchive } from "../testing/sketched-archive.ts";
import { SegmentPrefetcher } from "./segment-prefetcher.ts";

/** Each range is a segment named "first-last". By default, no read ever finishes. */
function prefetcherOf(
  ranges: readonly (readonly [number, number])[],
  sizeBytes = 1,
  read = (_name: string) => new Promise<Segment>(() => {}),
  options = {},
) {
  const requested: string[] = [];
  const segment = (name: string) => {
    requested.push(name);
    return read(name);
  };
  const files = ranges.map(([first, last]) => ({
    name: `${first}-${last}`,
    first,
    last,
    sizeBytes,
  }));
  return { requested, prefetcher: new SegmentPrefetcher({ segment }, files, options) };
}

const singles = Array.from({ length: 100 }, (_, i) => [i + 1, i + 1] as const);

test("the count and the total size of the fetched segments are bounded", () => {
  for (const [sizeBytes, count] of [
    [1, PREFETCH_SEGMENTS],
    [PREFETCH_BYTES / 4, 4],
    [2 * PREFETCH_BYTES, 1],
  ] as const) {
    const { prefetcher, requested } = prefetcherOf(singles, sizeBytes);
    void prefetcher.read(0, Infinity);
    assert.equal(requested.length, count);
    void prefetcher.read(1, Infinity);
    assert.equal(requested.length, count + 1);
  }
});

test("segments that are redundant or follow a gap are not fetched", () => {
  const { prefetcher, requested } = prefetcherOf([
    [1, 4],
    [2, 3],
    [4, 6],
    [8, 9],
  ]);
  void prefetcher.read(0, Infinity);
  assert.deepEqual(requested, ["1-4", "4-6"]);
});

test("a later segment neither delays nor fails an earlier one", async () => {
  const first = {} as Segment;
  const corruption = new ObjectError("2-2", "is corrupt");
  const { prefetcher } = prefetcherOf(singles, 1, (name) => {
    if (name === "1-1") return Promise.resolve(first);
    return name === "2-2" ? Promise.reject(corruption) : new Promise(() => {});
  });
  assert.equal(await prefetcher.read(0, Infinity), first);
  // An unhandled rejection would fail the test here.
  await setImmediate();
  await assert.rejects(prefetcher.read(1, Infinity), (error) => error === corruption);
});

test("a destination that rejects concurrent requests is read one segment at a time", async () => {
  let activeCount = 0;
  const { prefetcher, requested } = prefetcherOf(singles, 1, async (name) => {
    const isThrottled = ++activeCount > 1;
    await setImmediate();
    if (name === "3-3") await setImmediate();
    activeCount--;
    if (isThrottled || name === "50-50") throw new Error("503");
    return {} as Segment;
  });
  for (let position = 0; position < 49; position++) await prefetcher.read(position, Infinity);
  await assert.rejects(prefetcher.read(49, Infinity), /503/);
  assert.equal(requested.length, PREFETCH_SEGMENTS + 50);
});

function slowDown(headers: Record<string, string>) {
  return new S3Error("GET", { status: 503, headers, body: Buffer.alloc(0) });
}

test("a throttled read is retried serially, and then once after the Retry-After delay", async () => {
  const date = "Mon, 04 Jan 2027 12:00:00 GMT";
  for (const [headers, failuresCount, expected] of [
    [{ "retry-after": "6" }, 1, ["read", "read", "done"]],
    [{ "retry-after": "6" }, 2, ["read", "read", 6000, "read", "done"]],
    [{ "retry-after": "6" }, 3, ["read", "read", 6000, "read", "failed"]],
    [{ "retry-after": "3600" }, 2, ["read", "read", 60_000, "read", "done"]],
    [
      { "retry-after": "Mon, 04 Jan 2027 12:00:09 GMT", date },
      2,
      ["read", "read", 9000, "read", "done"],
    ],
    [{ "retry-after": "soon" }, 2, ["read", "read", "failed"]],
    [{}, 2, ["read", "read", "failed"]],
  ] as const) {
    const events: unknown[] = [];
    let readsCount = 0;
    const read = async () => {
      events.push("read");
      if (++readsCount <= failuresCount) throw slowDown(headers);
      return {} as Segment;
    };
    const waitForRetry = async (delayMs: number) => void events.push(delayMs);
    const { prefetcher } = prefetcherOf([[1, 1]], 1, read, { waitForRetry });
    await prefetcher.read(0, Infinity).then(
      () => events.push("done"),
      () => events.push("failed"),
    );
    assert.deepEqual(events, expected);
  }
});

test("a replay that is already serial also waits for the Retry-After delay", async () => {
  let isThrottled = true;
  const read = async () => {
    if (isThrottled) throw slowDown({ "retry-after": "1" });
    return {} as Segment;
  };
  const waitForRetry = async () => {
    isThrottled = false;
  };
  const options = { prefetchCount: 1, waitForRetry };
  const { prefetcher, requested } = prefetcherOf(singles, 1, read, options);
  await prefetcher.read(0, Infinity);
  assert.deepEqual(requested, ["1-1", "1-1"]);
});

test("without waitForRetry, as in a member, a throttled read fails", async () => {
  const read = () => Promise.reject(slowDown({ "retry-after": "6" }));
  await assert.rejects(prefetcherOf([[1, 1]], 1, read).prefetcher.read(0, Infinity), /503/);
});

test("a listing, a manifest and a snapshot also wait for the Retry-After delay", async () => {
  const sketch = new SketchedArchive();
  sketch.startChain();
  const { destination } = sketch;
  let waitsCount = 0;
  let isThrottled = true;
  const throttled = <Result>(read: () => Promise<Result>) => {
    if (isThrottled) return Promise.reject(slowDown({ "retry-after": "1" }));
    isThrottled = true;
    return read();
  };
  const gateway = Object.assign(new MemoryDestination(), {
    list: () => throttled(() => destination.list()),
    read: (name: string) => throttled(() => destination.read(name, 0, Infinity)),
  });
  await assert.rejects(new Archive(gateway).chains(), /503/);
  const archive = new Archive(gateway, [], async () => {
    waitsCount++;
    isThrottled = false;
  });
  const [chain] = await archive.chains();
  await archive.checkFull(chain!.fulls[0]!);
  assert.equal(waitsCount, 4);
});
