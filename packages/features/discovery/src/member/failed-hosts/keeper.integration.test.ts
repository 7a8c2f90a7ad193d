/** Runs a keeper by hand on a member without the catalog, so that it can start late. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import {
  CatalogView,
  DEFAULT_LAYOUT,
  definitionKey,
  encodeDefinition,
  memoryLimits,
  nodeKey,
  parseDefinition,
  retainedInstanceKey,
  retainedNodeKey,
} from "@kvorum/catalog";
import { Etcd } from "@kvorum/library";
import { ViewFollower } from "@kvorum/library/catalog";
import { kvorumServer, MemberProcess, until } from "@kvorum/testkit";
import { referencedTimers, systemClock } from "@kvorum/transport";
import { announceLeave } from "../../commands/agent/leave.ts";
import { FailedHostKeeper } from "./keeper.ts";

const NODE = { address: "10.0.0.7", metadata: {} };

async function setUp(t: TestContext) {
  const member = await MemberProcess.start({ command: kvorumServer()! });
  const etcd = new Etcd({ endpoints: [member.clientUrl] });
  const stop = new AbortController();
  const tasks: Promise<void>[] = [];
  t.after(async () => {
    stop.abort();
    await Promise.all(tasks);
    etcd.close();
    await member.dispose();
  });
  const view = new CatalogView(DEFAULT_LAYOUT, memoryLimits(8 * 2 ** 20));
  const startKeeper = (): void => {
    const ports = { clock: systemClock, timers: referencedTimers, canWrite: () => true };
    const keeper = new FailedHostKeeper(view, etcd, { ...ports, warn: assert.fail, evicting() {} });
    tasks.push(keeper.run(stop.signal), new ViewFollower(etcd, view).run(stop.signal));
  };
  const putCopies = (node: string, failedAtMs: number) => {
    const definition = parseDefinition({ address: "10.0.0.7:80", node }, true);
    return etcd.transaction({
      do: [
        { put: retainedNodeKey(node), value: JSON.stringify({ ...NODE, failedAtMs }) },
        {
          put: retainedInstanceKey({ service: "web", id: node }),
          value: encodeDefinition(definition),
        },
      ],
    });
  };
  return { etcd, view, startKeeper, putCopies };
}

test("hosts that have left are removed by a member that reacts after their agents have exited", async (t) => {
  const { etcd, view, startKeeper, putCopies } = await setUp(t);
  const leave = async (name: string): Promise<void> => {
    const lease = await etcd.lease(60);
    await etcd.put(nodeKey(name), JSON.stringify({ ...NODE, isRetained: true }), { lease });
    await putCopies(name, 0);
    await announceLeave(etcd, name, lease, () => {});
    await lease.release();
  };
  await Promise.all(["a", "b", "c"].map(leave));
  await putCopies("crashed", 0);
  startKeeper();
  await until(() => view.isLoaded && view.nodes().length === 1);
  assert.equal(view.nodeFacts("crashed").node?.hasFailed, true);
  assert.equal(await etcd.count({ prefix: "kvorum/" }), 2);
});

test("the services of a critical host never pass while it leaves", async (t) => {
  const { etcd, view, startKeeper } = await setUp(t);
  const lease = await etcd.lease(60);
  const checks = [{ id: "disk", state: "critical", reason: "full", sinceMs: 1 }];
  await etcd.put(nodeKey("a"), JSON.stringify({ ...NODE, checks, isRetained: true }), { lease });
  const definition = parseDefinition({ address: "10.0.0.7:80", node: "a" }, true);
  await etcd.put(definitionKey({ service: "web", id: "a" }), encodeDefinition(definition), {
    lease,
  });
  const states = new Set<string>();
  view.subscribe(() => {
    for (const { state } of view.local.instances("web")) states.add(state);
  });
  startKeeper();
  await until(() => view.retainedNode("a") !== null);
  await announceLeave(etcd, "a", lease, assert.fail);
  await lease.release();
  await until(() => view.nodes().length === 0);
  assert.deepEqual([...states], ["critical"]);
});

test("the oldest failed hosts are deleted from the store as new ones fail", async (t) => {
  const { etcd, view, startKeeper, putCopies } = await setUp(t);
  startKeeper();
  const names = Array.from({ length: 200 }, (_, at) => `h${999 - at}`);
  const startMs = Date.now() - 1000;
  for (const [at, name] of names.entries()) {
    await putCopies(name, startMs + at);
    await until(() => view.retainedNode(name) !== null && view.failedHostsToEvict().length === 0);
  }
  const kept = view.nodes().map(({ name }) => name);
  assert.ok(kept.length > 100 && kept.length < 190, `${kept.length}`);
  assert.deepEqual([kept.reverse(), view.isIncomplete], [names.slice(-kept.length), false]);
  assert.equal(await etcd.count({ prefix: "kvorum/" }), 2 * kept.length);
});
