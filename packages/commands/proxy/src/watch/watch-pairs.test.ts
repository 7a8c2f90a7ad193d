/**
 * Opens each watch twice, through the proxy and on a member, and compares the events, while the
 * cluster compacts, restarts, fails over and is restored. Everything runs in memory on fake time.
 *
 * The second watch is on a member that never lags or compacts, so it has every event even if the
 * proxy accepts a compacted start revision. It is opened once the proxy has responded, because only
 * then is the start of a watch from "now" known.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToUtf8, SeededRandom, utf8ToBytes } from "@kvorum/base";
import { FakeTime, searchSeeds, seedSetting, settled } from "@kvorum/base/testing";
import { GrpcRoutes } from "@kvorum/http2";
import { type mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import { Client } from "@kvorum/transport";
import { Namespace } from "../grpc/namespace.ts";
import { RenewedTokens } from "../grpc/renewed-tokens.ts";
import { ReplayedCluster } from "../testing/replayed-cluster.ts";
import {
  type ClientWatch,
  OUTPUT_BUFFER_BYTES,
  ResumingClient,
} from "../testing/resuming-client.ts";
import { WatchHub } from "./watch-hub.ts";
import { registerWatch } from "./watch-stream.ts";

const STEPS = 120;
const TICK_MS = 100;
/** Longer than the proxy's longest reconnect backoff. */
const MAX_SETTLING_TICKS = 200;
const USERS = ["root", "root", "app"];
/** "a" is busy, and the others are quiet. */
const WRITTEN_KEYS = ["a", "a", "a", "a2", "b", "other", "other", "other"];
const WATCHED = [
  ["a", ""],
  ["a", "b"],
  ["a2", ""],
  ["b", ""],
] as const;

type Keys = (typeof WATCHED)[number];

interface Pair {
  readonly name: string;
  readonly user: string;
  readonly keys: Keys;
  readonly client: ResumingClient;
  readonly proxied: ClientWatch;
  direct: { readonly client: ResumingClient; readonly watch: ClientWatch } | null;
  /** The revisions that the proxy's member had between the request and its response. */
  readonly revisions: number[];
  /** Set if the client has canceled the watch, which may then lack its last events. */
  isCanceled: boolean;
}

class Scenario {
  readonly trace: string[] = [];
  readonly #random: SeededRandom;
  readonly #time = new FakeTime();
  readonly #cluster: ReplayedCluster;
  readonly #watched: readonly Keys[];
  #proxy!: { readonly client: Client; readonly hub: WatchHub; readonly routes: GrpcRoutes };
  #clients: { readonly user: string; readonly client: ResumingClient }[] = [];
  #pairs: Pair[] = [];
  #openedCount = 0;
  /** The highest revision that has been compacted since the last restore. */
  #compacted = 0;

  constructor(seed: number) {
    const random = new SeededRandom(seed);
    this.#random = random;
    this.#watched = [random.pick(WATCHED), random.pick(WATCHED)];
    this.#cluster = new ReplayedCluster({
      random,
      hasAuth: random.chance(1, 2),
      timers: random.chance(1, 3) ? this.#time : undefined,
      reportsProgressEarly: random.chance(1, 3),
    });
  }

  async run(): Promise<void> {
    const [random, cluster] = [this.#random, this.#cluster];
    await cluster.restore(0);
    this.#startProxy();
    this.#clients = USERS.map((user) => {
      const server = () => ({ routes: this.#proxy.routes, metadata: cluster.login(user) });
      return { user, client: new ResumingClient(server) };
    });
    const someClient = () => random.pick(this.#clients).client;
    const weighted: [number, string, () => unknown][] = [
      [30, "write", () => this.#write()],
      [18, "watch", () => this.#watch()],
      [5, "cancel", () => this.#cancel()],
      [6, "progress", () => someClient().requestProgress()],
      [3, "pause or resume", () => someClient().setPaused(random.chance(1, 2))],
      [3, "compact", () => this.#compact()],
      [2, "reconnect a client", () => someClient().reconnect()],
      [2, "restart the proxy", () => this.#restartProxy()],
      [3, "restart the member", () => this.#restartMember()],
      [2, "fail over", () => cluster.failOver(Math.max(0, cluster.writesCount - random.below(8)))],
      [5, "catch up", () => cluster.catchUp()],
      [2, "restore", () => this.#restore()],
      [3, "fill the buffers", () => this.#fillBuffers()],
      [4, "settle", () => this.#settle()],
    ];
    const steps = weighted.flatMap((step) => Array.from({ length: step[0] }, () => step));
    for (let n = 0; n < STEPS; n++) {
      const [, name, step] = random.pick(steps);
      this.trace.push(`${name} at ${cluster.member.store.revision}`);
      await step();
      this.#noteRevision();
      for (let ticks = random.pick([0, 0, 1, 2, 5, 12]); ticks > 0; ticks--) await this.#tick();
    }
    await this.#settle();
    this.#proxy.hub.close();
    this.#proxy.client.close();
  }

  #startProxy(): void {
    const [timers, { connect }] = [this.#time, this.#cluster];
    const ports = { clock: timers, timers, random: this.#random };
    const client = new Client({ endpoints: ["member:2379"], connect, ...ports });
    const hub = new WatchHub({ client, namespace: new Namespace(new Uint8Array(0)), timers });
    const routes = new GrpcRoutes();
    registerWatch(routes, hub, new RenewedTokens());
    this.#proxy = { client, hub, routes };
  }

  #restartProxy(): void {
    const { client, hub } = this.#proxy;
    this.#startProxy();
    for (const { client } of this.#clients) client.reconnect();
    hub.close();
    client.close();
  }

  #restartMember(): void {
    this.#cluster.disconnect();
    if (this.#random.chance(1, 3)) this.#cluster.expireTokens();
  }

  async #write(
    candidates: readonly string[] = WRITTEN_KEYS,
    isLarge = this.#random.chance(1, 10),
  ): Promise<void> {
    const random = this.#random;
    const keys = new Set([random.pick(candidates)]);
    if (random.chance(1, 4)) keys.add(random.pick(WRITTEN_KEYS));
    const value = utf8ToBytes(`v${this.trace.length}`.padEnd(isLarge ? OUTPUT_BUFFER_BYTES : 0));
    const success = [...keys]
      .map(utf8ToBytes)
      .map((key) =>
        random.chance(1, 5) ? { requestDeleteRange: { key } } : { requestPut: { key, value } },
      );
    this.trace.push(`  ${[...keys]}`);
    await this.#cluster.write("/etcdserverpb.KV/Txn", pb.encodeTxnRequest({ success }));
  }

  async #compact(): Promise<void> {
    const revision = this.#cluster.reference.store.revision - this.#random.below(4);
    if (revision <= 1) return;
    await this.#cluster.compact(revision);
    this.#compacted = Math.max(this.#compacted, revision);
  }

  /**
   * Writes a large value after a compaction. A watcher that has caught up needs no compacted
   * revision, so it must survive even if another watcher on its stream fills the output buffer.
   */
  async #fillBuffers(): Promise<void> {
    await this.#settle();
    // An upstream watch that is still being re-created may need a compacted revision.
    for (let n = 0, idleCount = 0; n < MAX_SETTLING_TICKS && idleCount < 4; n++) {
      await this.#tick();
      idleCount = this.#cluster.isIdle ? idleCount + 1 : 0;
    }
    const current = this.#pairs.filter((pair) => !hasEnded(pair));
    const other = pb.encodePutRequest({ key: utf8ToBytes("other") });
    for (let n = 0; n < 5; n++) await this.#cluster.write("/etcdserverpb.KV/Put", other);
    await this.#compact();
    await this.#write(
      this.#watched.map(([key]) => key),
      true,
    );
    await this.#settle();
    for (const { name, proxied } of current)
      assert.ok(proxied.cancellation === null, `${name} had caught up, but was canceled`);
  }

  /**
   * Earlier watchers stay open, because they must not affect new ones. They are no longer compared:
   * on a member too, their events depend on the last revision that each has seen.
   */
  async #restore(): Promise<void> {
    const [random, cluster] = [this.#random, this.#cluster];
    // Progress moves the position of a quiet watch past revisions that will get new events.
    for (const { client } of this.#clients) client.requestProgress();
    await this.#settle();
    const earlier = this.#pairs.splice(0);
    await cluster.restore(Math.max(0, cluster.writesCount - 1 - random.below(10)));
    this.#compacted = cluster.member.store.compactRevision;
    // The cluster may overtake its former revision before the proxy has reconnected.
    cluster.isReachable = random.chance(1, 2);
    await this.#tick();
    const keys = this.#watched.map(([key]) => key);
    for (let n = cluster.isReachable ? 0 : random.below(12); n > 0; n--) await this.#write(keys);
    cluster.isReachable = true;
    for (let round = 0; round < 3 && earlier.length > 0; round++) {
      for (let n = random.below(4); n > 0; n--) this.#watch(random.pick(earlier));
      for (let n = 0; n < 4; n++) await this.#tick();
    }
  }

  /** @param model - a pair whose upstream watch the new one could share */
  #watch(model?: Pair): void {
    const random = this.#random;
    const { revision } = this.#cluster.member.store;
    const keys = model?.keys ?? random.pick(this.#watched);
    const [key, rangeEnd] = keys;
    const [past, future] = [
      Math.max(1, revision - random.below(8)),
      revision + 1 + random.below(8),
    ];
    const options = {
      startRevision: random.chance(1, 30) ? -1 : random.pick([0, 0, 0, past, past, future]),
      filters: random.pick([[], [], [], [pb.FilterType.NOPUT], [pb.FilterType.NODELETE]]),
      prevKv: model?.proxied.request.prevKv ?? random.chance(1, 4),
      progressNotify: random.chance(1, 3),
    };
    const { user, client } = model ?? random.pick(this.#clients);
    const name = `watch ${++this.#openedCount} of ${user} on ${key}-${rangeEnd} ${JSON.stringify(options)}`;
    this.trace.push(`  ${name}`);
    const proxied = client.watch({
      key: utf8ToBytes(key),
      rangeEnd: utf8ToBytes(rangeEnd),
      ...options,
    });
    this.#pairs.push({
      name,
      user,
      keys,
      client,
      proxied,
      direct: null,
      revisions: [revision],
      isCanceled: false,
    });
  }

  #cancel(): void {
    if (this.#pairs.length === 0) return;
    const pair = this.#random.pick(this.#pairs);
    pair.isCanceled ||= pair.client.cancel(pair.proxied);
  }

  #noteRevision(): void {
    const { revision } = this.#cluster.member.store;
    for (const { direct, revisions } of this.#pairs) if (direct === null) revisions.push(revision);
  }

  async #tick(): Promise<void> {
    this.#cluster.tick();
    await settled();
    this.#time.advance(TICK_MS);
    for (const { client } of this.#clients) client.read();
    for (const pair of this.#pairs) {
      const { createdRevision, cancellation } = pair.proxied;
      if (createdRevision !== null || cancellation !== null) pair.direct ??= this.#openDirect(pair);
      pair.direct?.client.read();
    }
  }

  #openDirect({ name, user, proxied, revisions }: Pair): Pair["direct"] {
    const { request, createdRevision } = proxied;
    let startRevision = request.startRevision ?? 0;
    if (startRevision === 0 && createdRevision !== null) {
      const [min, max] = [Math.min(...revisions), Math.max(...revisions)];
      const problem = `${name} was created at ${createdRevision}, but "now" was ${min} to ${max}`;
      assert.ok(min <= createdRevision && createdRevision <= max, problem);
      startRevision = createdRevision + 1;
    }
    const cluster = this.#cluster;
    const client = new ResumingClient(() => ({
      routes: cluster.reference.routes,
      metadata: cluster.login(user),
    }));
    return { client, watch: client.watch({ ...request, startRevision }) };
  }

  /** Ends all lag and backpressure, waits for the outstanding events, and compares all pairs. */
  async #settle(): Promise<void> {
    await this.#cluster.catchUp();
    this.#noteRevision();
    for (const { client } of this.#clients) client.setPaused(false);
    const isWaiting = (pair: Pair): boolean =>
      pair.direct === null ||
      (!hasEnded(pair) && eventsOf(pair).length < pair.direct.watch.events.length);
    // A direct watch receives its history one tick after it is opened.
    for (let n = 0, quietCount = 0; n < MAX_SETTLING_TICKS && quietCount < 3; n++) {
      await this.#tick();
      quietCount = this.#pairs.some(isWaiting) ? 0 : quietCount + 1;
    }
    for (const pair of this.#pairs) this.#compare(pair);
    for (const pair of this.#pairs.filter(hasEnded)) pair.direct!.client.cancel(pair.direct!.watch);
    this.#pairs = this.#pairs.filter((pair) => !hasEnded(pair));
  }

  #compare(pair: Pair): void {
    const { name, proxied, direct } = pair;
    assert.ok(direct !== null, `${name} got no response`);
    const { cancellation, nextRevision } = proxied;
    const reason = (watch: ClientWatch) => watch.cancellation?.cancelReason ?? "";
    assert.equal(reason(proxied), reason(direct.watch), name);
    if (cancellation !== null && reason(proxied) === "") {
      const problem = `${name} needs ${nextRevision}, but was canceled for a compaction at ${cancellation.compactRevision}`;
      assert.ok(nextRevision < cancellation.compactRevision, problem);
    }
    const actual = eventsOf(pair);
    const expected = direct.watch.events.slice(0, hasEnded(pair) ? actual.length : undefined);
    const format = (event: mvccpb.Event): string => {
      const { key, value, modRevision } = event.kv!;
      // A member omits a previous version that has been compacted.
      const previous =
        proxied.request.prevKv && modRevision <= this.#compacted ? null : event.prevKv;
      return `${modRevision} ${event.type} ${bytesToUtf8(key)}=${bytesToUtf8(value).trimEnd()}/${value.length} ${previous?.modRevision}`;
    };
    const [got, wanted] = [actual.map(format).join(), expected.map(format).join()];
    assert.ok(got === wanted, `${name} got [${got}] instead of [${wanted}]`);
  }
}

function hasEnded({ isCanceled, proxied }: Pair): boolean {
  return isCanceled || proxied.cancellation !== null;
}

/** Go's client resumes a watch from "now" at its creation revision, so a member too may send that event. */
function eventsOf({ proxied: { request, events, createdRevision } }: Pair): mvccpb.Event[] {
  if (request.startRevision !== 0) return events;
  return events.filter(({ kv }) => kv!.modRevision !== createdRevision);
}

for (const seed of searchSeeds("1-15")) {
  test(`watches through the proxy get the same events as on a member, seed ${seed}`, async () => {
    const scenario = new Scenario(seed);
    try {
      await scenario.run();
    } catch (cause) {
      const steps = scenario.trace.join("\n");
      throw new Error(`${steps}\n${String(cause)}\nReplay with ${seedSetting(seed)}`, { cause });
    }
  });
}
