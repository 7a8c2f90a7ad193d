import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb as pb } from "@kvorum/proto";
import type { WatchResponse } from "@kvorum/transport";
import { ScriptedWatch } from "../testing/scripted-watch.ts";
import type { EventView } from "./event-view.ts";
import { SharedWatch, type SharedWatcher } from "./shared-watch.ts";

class RecordingWatcher implements SharedWatcher {
  readonly prevKv = false;
  readonly filters: readonly number[] = [];
  nextRevision: number;
  checkedRevision: number | null = null;
  readonly heard: string[] = [];

  constructor(nextRevision: number) {
    this.nextRevision = nextRevision;
  }

  created({ revision }: pb.ResponseHeader): void {
    this.heard.push(`created ${revision}`);
  }

  events(view: EventView): void {
    const encoded = view.encode(this, this.nextRevision);
    this.nextRevision = Math.max(this.nextRevision, view.lastRevision + 1);
    if (encoded === null) return;
    const { events } = pb.decodeWatchResponse(encoded);
    this.heard.push(events.map(({ kv }) => kv!.modRevision).join("+"));
  }

  progress({ revision }: pb.ResponseHeader, isSure: boolean): void {
    this.heard.push(isSure ? "progress" : "unsure progress");
    if (isSure) this.nextRevision = revision + 1;
  }

  canceled({ cancelReason }: WatchResponse): void {
    this.heard.push(`canceled ${cancelReason}`);
  }

  failed(error: unknown): void {
    this.heard.push(`failed ${error}`);
  }
}

function share(startRevision: number): { source: ScriptedWatch; shared: SharedWatch } {
  const source = new ScriptedWatch();
  const shared = new SharedWatch({
    open: () => source,
    startRevision,
    localize: (response) => response,
    onProgress: () => {},
    onEnd: () => {},
    onDisplaced: (watcher) => (watcher as RecordingWatcher).heard.push("displaced"),
  });
  return { source, shared };
}

test("watchers join only if they would miss no events, and receive none from before their start revision", async () => {
  const { source, shared } = share(0);
  assert.equal(shared.canTake(0), true);
  assert.equal(shared.canTake(7), false, "the start revision is not known yet");
  const first = new RecordingWatcher(0);
  shared.add(first);
  assert.deepEqual(first.heard, []);
  await source.respond({ revision: 10, created: true });
  await source.events(12, 12, 13);
  assert.deepEqual(first.heard, ["created 10", "12+12+13"]);
  assert.equal(shared.canTake(13), false, "it would miss 13");
  assert.equal(shared.canTake(14), true);
  const later = new RecordingWatcher(0);
  const future = new RecordingWatcher(16);
  shared.add(later);
  shared.add(future);
  await source.events(15, 16);
  assert.deepEqual(later.heard, ["created 13", "15+16"]);
  assert.deepEqual(future.heard, ["created 13", "16"]);
  shared.remove(first);
  shared.remove(later);
  assert.equal(source.isCanceled, false);
  shared.remove(future);
  assert.equal(source.isCanceled, true);
});

test("a historical watch hands over its watchers once they would miss no events", async () => {
  const present = share(0);
  const anchor = new RecordingWatcher(0);
  present.shared.add(anchor);
  await present.source.respond({ revision: 10, created: true });
  const past = share(3);
  const watcher = new RecordingWatcher(3);
  past.shared.add(watcher);
  await past.source.respond({ revision: 10, created: true });
  await past.source.events(4, 8);
  assert.equal(past.shared.moveTo(present.shared), false, "events up to 10 may be missing");
  await present.source.events(11);
  await past.source.events(11);
  assert.equal(past.shared.moveTo(present.shared), true);
  assert.equal(past.source.isCanceled, true);
  await present.source.events(12);
  assert.deepEqual(watcher.heard, ["created 10", "4+8", "11", "12"]);
  assert.deepEqual(anchor.heard, ["created 10", "11", "12"]);
});

test("an event may arrive after an older member's progress notification", async () => {
  const { source, shared } = share(3);
  const watcher = new RecordingWatcher(3);
  shared.add(watcher);
  await source.respond({ revision: 10, created: true });
  await source.respond({ revision: 10, watchId: -1n });
  assert.equal(shared.isCurrent, false);
  await source.events(8);
  await source.respond({ revision: 10 });
  assert.equal(shared.isCurrent, true);
  assert.deepEqual(watcher.heard, ["created 10", "unsure progress", "8", "progress"]);
});

test("a cancellation by the cluster reaches every watcher", async () => {
  const { source, shared } = share(2);
  const watchers = [new RecordingWatcher(2), new RecordingWatcher(2)];
  for (const watcher of watchers) shared.add(watcher);
  await source.respond({ revision: 10, created: true });
  await source.respond({ revision: 10, canceled: true, cancelReason: "compacted" });
  for (const { heard } of watchers) assert.deepEqual(heard, ["created 10", "canceled compacted"]);
  assert.equal(shared.isEnded, true);
  assert.equal(shared.canTake(0), false);
});

/** Returns a current watch that has no events between its start at 10 and its position 20. */
async function quietWatch(): Promise<ReturnType<typeof share>> {
  const { source, shared } = share(0);
  shared.add(new RecordingWatcher(0));
  await source.respond({ revision: 10, created: true });
  await source.respond({ revision: 20 });
  return { source, shared };
}

function checkedAt(checkedRevision: number, nextRevision = 0): RecordingWatcher {
  return Object.assign(new RecordingWatcher(nextRevision), { checkedRevision });
}

test("a watcher from now starts after its read check", async () => {
  const { source, shared } = await quietWatch();
  const late = checkedAt(25);
  shared.add(late);
  await source.events(25, 26);
  assert.deepEqual(late.heard, ["created 25", "26"]);
});

test("a watch is ahead of a watcher that needs a revision that the cluster has not reached", async () => {
  const { shared } = await quietWatch();
  const watchers = [
    checkedAt(19),
    checkedAt(19, 20),
    checkedAt(19, 21),
    checkedAt(20),
    new RecordingWatcher(15),
  ];
  assert.deepEqual(
    watchers.map((watcher) => shared.isAheadOf(watcher)),
    [true, true, false, false, false],
  );
});

test("after a reconnect, a watch no longer vouches for the revisions up to its position", async () => {
  const { source, shared } = await quietWatch();
  const takes = () => [0, 20, 21].map((revision) => shared.canTake(revision));
  assert.deepEqual(takes(), [true, true, true]);
  source.interruptionsCount++;
  assert.deepEqual(takes(), [true, false, true]);
  await source.respond({ revision: 20, created: true });
  assert.deepEqual(takes(), [true, false, true]);
  source.interruptionsCount++;
  await source.respond({ revision: 19, created: true });
  assert.deepEqual(takes(), [false, false, true], "the member is behind");
  await source.respond({ revision: 19 });
  assert.deepEqual(takes(), [false, false, true]);
  await source.respond({ revision: 20 });
  assert.deepEqual(takes(), [true, false, true]);
});

test("a compaction cancels only the watchers that need a compacted revision", async () => {
  const { source, shared } = share(2);
  const watchers = [2, 7, 8].map((revision) => new RecordingWatcher(revision));
  for (const watcher of watchers) shared.add(watcher);
  await source.respond({ revision: 10, created: true });
  await source.respond({ revision: 0, canceled: true, compactRevision: 8 });
  assert.deepEqual(
    watchers.map(({ heard }) => heard.at(-1)),
    ["canceled ", "canceled ", "displaced"],
  );
});

test("a watch from a negative revision is neither joined nor merged", async () => {
  const [negative, first] = [share(-1), share(1)];
  // Go etcd confirms such a watch before it cancels it.
  for (const { source } of [negative, first]) await source.respond({ revision: 1, created: true });
  assert.deepEqual(
    [negative.shared.canTake(5), negative.shared.moveTo(first.shared)],
    [false, false],
  );
});
