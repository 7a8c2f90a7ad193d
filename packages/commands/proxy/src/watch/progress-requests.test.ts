import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SeededRandom, utf8ToBytes } from "@kvorum/base";
import { FakeTime, settled } from "@kvorum/base/testing";
import { GrpcRoutes } from "@kvorum/http2";
import { etcdserverpb as pb } from "@kvorum/proto";
import { Client } from "@kvorum/transport";
import { Namespace } from "../grpc/namespace.ts";
import { RenewedTokens } from "../grpc/renewed-tokens.ts";
import { ReplayedCluster } from "../testing/replayed-cluster.ts";
import { ResumingClient } from "../testing/resuming-client.ts";
import { WatchHub } from "./watch-hub.ts";
import { registerWatch } from "./watch-stream.ts";

/** Starts a proxy with two clients. The first has a watch that has seen revision 1 of 2. */
async function start(t: TestContext) {
  const [random, timers] = [new SeededRandom(1), new FakeTime()];
  const options = { random, hasAuth: false, timers: undefined, reportsProgressEarly: false };
  const cluster = new ReplayedCluster(options);
  await cluster.restore(0);
  const { connect } = cluster;
  const client = new Client({ endpoints: ["member:2379"], connect, clock: timers, timers, random });
  const hub = new WatchHub({ client, namespace: new Namespace(new Uint8Array(0)), timers });
  t.after(() => {
    hub.close();
    client.close();
  });
  const routes = new GrpcRoutes();
  registerWatch(routes, hub, new RenewedTokens());
  const server = () => ({ routes, metadata: {} });
  const [first, second] = [new ResumingClient(server), new ResumingClient(server)];
  const runSeconds = async (seconds: number): Promise<void> => {
    for (let ticks = 0; ticks < seconds * 50; ticks++) {
      cluster.tick();
      await settled();
      timers.advance(20);
      for (const one of [first, second]) one.read();
    }
  };
  const put = (key: string) =>
    cluster.write("/etcdserverpb.KV/Put", pb.encodePutRequest({ key: utf8ToBytes(key) }));
  const watch = first.watch({ key: utf8ToBytes("mine") });
  await runSeconds(1);
  await put("other");
  /** Whether the first client has received a progress notification. */
  const hasProgress = () => watch.nextRevision === 3;
  return { cluster, first, second, runSeconds, put, hasProgress };
}

for (const startRevision of [3, 5]) {
  test(`another client's watch from revision ${startRevision} does not block a progress request`, async (t) => {
    const { first, second, runSeconds, put, hasProgress } = await start(t);
    const future = second.watch({ key: utf8ToBytes("theirs"), startRevision });
    first.requestProgress();
    await runSeconds(3);
    assert.ok(hasProgress());
    for (let n = 0; n < 3; n++) await put("theirs");
    await runSeconds(1);
    const revisions = future.events.map(({ kv }) => kv!.modRevision);
    assert.deepEqual(revisions, startRevision === 3 ? [3, 4, 5] : [5]);
  });
}

test("a progress request is repeated if its connection to the member breaks", async (t) => {
  const { cluster, first, runSeconds, hasProgress } = await start(t);
  first.requestProgress();
  await settled();
  cluster.disconnect();
  await runSeconds(5);
  assert.ok(hasProgress());
});

test("progress is reported after a reconnect to an idle member", async (t) => {
  const { cluster, first, second, runSeconds, hasProgress } = await start(t);
  second.watch({ key: utf8ToBytes("other"), startRevision: 2 });
  await runSeconds(0.5);
  cluster.disconnect();
  await runSeconds(3);
  const late = first.watch({ key: utf8ToBytes("late") });
  first.requestProgress();
  await runSeconds(3);
  assert.deepEqual([hasProgress(), late.nextRevision], [true, 3]);
});
