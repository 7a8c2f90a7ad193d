import assert from "node:assert/strict";
import { test } from "node:test";
import { FaultWorld, FaultyObjectStore, SimulatedHost, simulateExtension } from "./index.ts";

function setUp(seed = 1) {
  const world = new FaultWorld(seed);
  const host = new SimulatedHost(world, "a");
  return { world, host, process: host.spawn(), store: new FaultyObjectStore(world) };
}

test("a killed process and its children stop, but their requests in flight take effect", async () => {
  const { world, process, store } = setUp();
  const client = store.connect(process.spawn("child"));
  void client.create("x", [Buffer.from("1")]).finally(() => world.fail(new Error("it continued")));
  await world.run(0);
  process.kill();
  await world.run(1000);
  assert.deepEqual([...store.objects.keys()], ["x"]);
});

test("the faults of the object store can be healed", async () => {
  const { world, process, store } = setUp();
  const client = store.connect(process);
  const heal = store.startOutage();
  await assert.rejects(world.finish(client.list()), /unavailable/);
  heal();
  store.lagListing();
  const listed = client.create("x", [Buffer.from("1")]).then(() => client.list());
  assert.deepEqual(await world.finish(listed), []);
  assert.equal(await world.finish(client.create("x", [])), false);
  const mount = store.unmount();
  assert.equal(await world.finish(client.read("x", 0, 1)), null);
  mount();
  await world.run(10_000);
  assert.deepEqual(await world.finish(client.list()), [{ name: "x", sizeBytes: 1 }]);
});

test("a host's wall clock jumps and its disk fails until they are healed", () => {
  const { world, host, process } = setUp();
  const { clock, fileSystem } = process;
  const monotonicMs = clock.monotonicMs();
  const heals = [host.shiftClock(5000), host.failDisk(["makeDirectory"], "EIO")];
  assert.deepEqual([clock.wallMs() - world.nowMs, clock.monotonicMs()], [5000, monotonicMs]);
  assert.throws(() => fileSystem.makeDirectory("/d"), { systemCode: "EIO" });
  for (const heal of heals) heal();
  fileSystem.makeDirectory("/d");
  assert.equal(clock.wallMs(), world.nowMs);
});

test("a graceful stop runs the cleanups in reverse order, each within its time limit", async () => {
  const { world, process } = setUp();
  const { host, stop } = simulateExtension(process, {});
  const timesMs: number[] = [];
  host.onStop(() => void timesMs.push(world.time.monotonicMs()));
  host.onStop(() => new Promise(() => {}));
  await world.finish(stop());
  assert.deepEqual([timesMs, host.stopping.aborted, process.isAlive], [[3000], true, false]);
});

test("a seed determines when recurring faults start and are healed", async () => {
  const traceOf = async (seed: number) => {
    const { world, store } = setUp(seed);
    const heal = world.recur({ pause: [1, 500], duration: [1, 500] }, () => store.startOutage());
    await world.run(5000);
    heal();
    assert.match(world.trace.at(-1)!, /end of outage/);
    return world.trace;
  };
  assert.deepEqual(await traceOf(1), await traceOf(1));
  assert.notDeepEqual(await traceOf(1), await traceOf(2));
});
