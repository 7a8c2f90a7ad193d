import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcRoutes } from "@kvorum/http2";
import { errorTable, GrpcStatus, type Init, etcdserverpb as pb } from "@kvorum/proto";
import { RenewedTokens } from "../grpc/renewed-tokens.ts";
import { FRAGMENT_BYTES } from "../limits.ts";
import { WATCH } from "../testing/replayed-cluster.ts";
import { PausableCall } from "../testing/resuming-client.ts";
import { EventView } from "./event-view.ts";
import type { HubWatcher, WatchHub } from "./watch-hub.ts";
import { registerWatch } from "./watch-stream.ts";

const at = (revision: number) => ({ ...pb.createResponseHeader(), revision });

/** Opens a client's stream on a hub whose part the test plays. */
function openStream(metadata: Record<string, string> = {}) {
  const watchers: HubWatcher[] = [];
  const joined = new Set<HubWatcher>();
  const hub = {
    joined,
    progressRequestsCount: 0,
    add(watcher: HubWatcher) {
      watchers.push(watcher);
      joined.add(watcher);
      watcher.created(at(5));
      return () => joined.delete(watcher);
    },
    requestProgress: () => hub.progressRequestsCount++,
  };
  const routes = new GrpcRoutes();
  registerWatch(routes, hub as unknown as WatchHub, new RenewedTokens());
  const call = new PausableCall(WATCH, { metadata });
  routes.find(WATCH)!.bidiStreamHandler!(call);
  const take = () => call.messages.splice(0).map((message) => pb.decodeWatchResponse(message));
  return {
    hub,
    call,
    take,
    progressReports: () =>
      take().flatMap(({ header, created, events }) =>
        created || events.length > 0 ? [] : [header!.revision],
      ),
    requestProgress: () => call.deliver(pb.encodeWatchRequest({ progressRequest: {} })),
    watch(createRequest: Init<pb.WatchCreateRequest>): HubWatcher {
      call.deliver(pb.encodeWatchRequest({ createRequest }));
      return watchers.at(-1)!;
    },
  };
}

function viewOf(modRevision: number, ...sizes: number[]): EventView {
  const events = sizes.map((size) => ({ kv: { modRevision, value: new Uint8Array(size) } }));
  return new EventView(
    pb.decodeWatchResponse(pb.encodeWatchResponse({ header: at(modRevision), events })),
  );
}

test("a large response is split between events for the watchers that request fragments", () => {
  const stream = openStream();
  const watchers = [true, false].map((fragment) => stream.watch({ startRevision: 6, fragment }));
  stream.take();
  const third = Math.floor(FRAGMENT_BYTES / 3) + 1;
  const view = viewOf(6, third, third, third, FRAGMENT_BYTES + 1, 1);
  for (const watcher of watchers) watcher.events(view);
  assert.deepEqual(
    stream.take().map(({ watchId, fragment, events }) => `${watchId} ${fragment} ${events.length}`),
    ["0 true 2", "0 true 1", "0 true 1", "0 false 1", "1 false 5"],
  );
  const encoded = view.encode(watchers[0]!, 6)!;
  assert.equal(view.split(encoded), view.split(encoded), "all watchers share the fragments");
});

test("a watcher that awaits a future revision gets no progress, and its stream's request is dropped", () => {
  const stream = openStream();
  const future = stream.watch({ startRevision: 10, progressNotify: true });
  stream.requestProgress();
  future.progress(at(8), true);
  assert.deepEqual(stream.progressReports(), []);
  future.progress(at(9), true);
  assert.deepEqual(stream.progressReports(), [9]);
});

test("a progress request outlasts a report that is older than a watcher's events", () => {
  const stream = openStream();
  const watcher = stream.watch({ startRevision: 6 });
  watcher.events(viewOf(8, 1));
  stream.requestProgress();
  for (const revision of [7, 8]) watcher.progress(at(revision), true);
  assert.deepEqual(stream.progressReports(), [8]);
});

test("a progress request is repeated if a watcher has passed the revision of the response", () => {
  const stream = openStream();
  const [busy, quiet] = [stream.watch({ startRevision: 6 }), stream.watch({ startRevision: 6 })];
  stream.requestProgress();
  busy.progress(at(6), true);
  busy.events(viewOf(7, 1));
  quiet.progress(at(6), true);
  assert.deepEqual([stream.progressReports(), stream.hub.progressRequestsCount], [[], 2]);
  for (const watcher of [busy, quiet]) watcher.progress(at(7), true);
  assert.deepEqual(stream.progressReports(), [7]);
});

test("the response to a progress request waits for a watcher that was created after the request", () => {
  const stream = openStream();
  const first = stream.watch({ startRevision: 6 });
  stream.requestProgress();
  const behind = stream.watch({ startRevision: 2 });
  first.progress(at(6), true);
  assert.deepEqual(stream.progressReports(), []);
  behind.progress(at(6), true);
  assert.deepEqual(stream.progressReports(), [6]);
});

test("a watcher is canceled before the response to a progress request that waited for it", () => {
  const stream = openStream();
  const [current, behind] = [
    stream.watch({ startRevision: 6 }),
    stream.watch({ startRevision: 2 }),
  ];
  stream.requestProgress();
  current.progress(at(6), true);
  stream.take();
  behind.canceled({ ...pb.createWatchResponse(), canceled: true, compactRevision: 4 });
  assert.deepEqual(
    stream.take().map(({ watchId }) => watchId),
    [1n, -1n],
  );
});

test("a full stream sends nothing, and only a watcher with an event leaves, to resume at that event", () => {
  const stream = openStream();
  const [busy, late] = [stream.watch({ startRevision: 6 }), stream.watch({ startRevision: 6 })];
  const quiet = stream.watch({ startRevision: 6, progressNotify: true });
  stream.call.isPaused = true;
  busy.events(viewOf(6, 1));
  stream.take();
  late.events(viewOf(20, 1));
  quiet.progress(at(20), true);
  assert.deepEqual(stream.take(), []);
  assert.deepEqual(
    [busy, late, quiet].map((one) => stream.hub.joined.has(one)),
    [true, false, true],
  );
  stream.call.isPaused = false;
  stream.call.drain();
  assert.deepEqual([stream.hub.joined.has(late), late.nextRevision], [true, 20]);
});

test("Go's client reopens its stream if a watch loses its access, and other clients get the reason", () => {
  const go = { "client-api-version": "3.7", "user-agent": "grpc-go/1.80.0" };
  for (const { text: cancelReason } of [errorTable.PermissionDenied, errorTable.UserEmpty]) {
    const outcomes = [go, { ...go, token: "fixed" }, {}].map((metadata) => {
      const stream = openStream(metadata);
      stream.watch({}).canceled({ ...pb.createWatchResponse(), canceled: true, cancelReason });
      return stream.call.status ?? stream.take().at(-1)!.cancelReason;
    });
    assert.deepEqual(outcomes, [GrpcStatus.Unavailable, cancelReason, cancelReason]);
  }
});

test("a half-closed stream finishes once it has no watcher", () => {
  const closed = openStream();
  closed.watch({});
  closed.call.deliver(pb.encodeWatchRequest({ cancelRequest: { watchId: 0n } }));
  assert.equal(closed.call.status, null);
  closed.call.halfClose();
  assert.equal(closed.call.status, GrpcStatus.OK);

  const stream = openStream();
  const watchers = [stream.watch({}), stream.watch({})];
  stream.call.halfClose();
  for (const watcher of watchers) {
    assert.equal(stream.call.status, null);
    watcher.canceled({ ...pb.createWatchResponse(), canceled: true, compactRevision: 9 });
  }
  assert.equal(stream.call.status, GrpcStatus.OK);
  assert.equal(stream.take().filter(({ canceled }) => canceled).length, 2);
});
