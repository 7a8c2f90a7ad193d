/** Neither test depends on speed: a caller's work fits in one burst, or its rate is almost zero. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { testSeed, until } from "@kvorum/base/testing";
import { clusterFlags } from "@kvorum/testkit/features";
import { httpRoute, type TestedRoute } from "../access/testing/routes.ts";
import {
  LARGE_PROBE,
  LARGE_REFRESH,
  LIST,
  SCANNING_DELETE,
  shapesOf,
  watchOf,
} from "./testing/shapes.ts";
import { fill, type LimitedSite, send, startLimitedSite, VALUE_BYTES } from "./testing/site.ts";

const SEED = testSeed(1);
const options = { skip: process.platform !== "linux" && "the callers need 127.0.0.0/8" };
/** A watch waits without a time limit, so a request that takes this long counts as stopped. */
const STOPPED_MS = 2000;

const limitsOf = (rule: string) =>
  `mode: enforce\ncallers: [{user: "*", ${rule}}, {address: 127.0.0.1}]`;
const addressOf = (index: number) => `127.0.${1 + (index >> 7)}.${1 + (index & 127)}`;
const metrics = async ({ url }: LimitedSite) => (await fetch(`${url}/metrics`)).text();

/** Sends every shape through a follower, with an election and a reconnect halfway. */
async function runWorkload(t: TestContext, limits: string | null) {
  const flags = await clusterFlags(3);
  const sites = await Promise.all(
    flags.map((own) => startLimitedSite(t, limits, [...own, "--election-timeout=2000"])),
  );
  await fill(sites[0]!);
  const statuses = await Promise.all(sites.map(({ etcd }) => etcd.raw.maintenance.status({})));
  const leader = statuses.findIndex(({ header, leader }) => header!.memberId === leader);
  const site = sites[(leader + 1) % 3]!;
  await site.etcd.get("many/0");
  const shapes = await shapesOf(site, new SeededRandom(SEED));
  const results: string[] = [];
  for (const [index, shape] of shapes.entries()) {
    if (index === shapes.length >> 1) {
      const stopped = sites[leader]!.server.stop();
      const burst = Array.from({ length: 60 }, (_, i) =>
        i % 2 === 0 ? LIST : watchOf({ start_revision: 5 }),
      );
      for (const result of await Promise.all(burst.map((one) => send(site, one, "127.0.0.2")))) {
        assert.equal(result.isRejected, false);
      }
      await stopped;
      await site.etcd.get("many/0");
    }
    results.push(`${shape.api} ${shape.name}: ${(await send(site, shape, "127.0.0.2")).status}`);
  }
  return { results, limited: (await metrics(site)).match(/^kvorum_limit_\w+_total.* [1-9].*/gm) };
}

test(
  `a client below its limits gets the same results without delay (seed ${SEED})`,
  options,
  async (t) => {
    const rule =
      "writes-per-second: 500, reads-per-second: 5000, read-bytes-per-second: 50MiB, max-watches: 10000";
    const [limited, unlimited] = [await runWorkload(t, limitsOf(rule)), await runWorkload(t, null)];
    assert.ok(unlimited.results.length > 100);
    assert.deepEqual(limited, unlimited);
  },
);

/** Repeats each shape as a separate caller, and returns those that got three results that count. */
async function escaping(site: LimitedSite, shapes: TestedRoute[], minBytes: number) {
  const names = await Promise.all(
    shapes.map(async (shape, index) => {
      for (let count = 0; count < 3; count++) {
        const result = await send(
          site,
          shape,
          addressOf(index),
          count < 1 ? undefined : STOPPED_MS,
        );
        if (result.status === null || result.isRejected || result.sizeBytes < minBytes) return [];
      }
      return [`${shape.api} ${shape.name}`];
    }),
  );
  return names.flat().sort();
}

test(`no loop of any shape gets more than twice its budget (seed ${SEED})`, options, async (t) => {
  const run = async (
    rule: string,
    minBytes: number,
    select: (all: TestedRoute[]) => TestedRoute[],
  ) => {
    const site = await startLimitedSite(t, limitsOf(rule));
    await fill(site);
    const shapes = select(await shapesOf(site, new SeededRandom(SEED)));
    return await escaping(site, shapes, minBytes);
  };
  const requests = await run("writes-per-second: 0.001, reads-per-second: 0.001", 0, (all) =>
    // Other shapes create this key, and deleting a key that exists is free.
    all.map((one) => (/delete|unlock/i.test(one.name) ? withAbsentKey(one) : one)),
  );
  const bytes = await run("read-bytes-per-second: 1000", VALUE_BYTES, (all) => [
    ...all,
    LARGE_PROBE,
    LARGE_REFRESH,
  ]);
  const scans = await run("reads-per-second: 0.001", 0, () => [SCANNING_DELETE]);
  assert.deepEqual({ requests, bytes, scans }, { requests: [], bytes: [], scans: [] });
});

function withAbsentKey(route: TestedRoute): TestedRoute {
  const rename = (text: string) =>
    text.replace(/(?<![a-z])other/, "never").replace(btoa("other"), btoa("never"));
  const body = Buffer.from(rename(Buffer.from(route.body).toString("latin1")), "latin1");
  return { ...route, path: rename(route.path), body };
}

test("a waiting write is dropped when its client leaves, in every API", options, async (t) => {
  const site = await startLimitedSite(t, limitsOf("writes-per-second: 0.04"));
  const names =
    /^(KV\/Put|PUT .*(keys\/other|\{key\}|kv\/\{name\}|service\/register|\{id\})|POST .*locks)$/;
  const writes = (await shapesOf(site, new SeededRandom(SEED))).filter(({ name }) =>
    names.test(name),
  );
  assert.ok(writes.length >= 8);
  await Promise.all(
    writes.map(async (write, index) => {
      await send(site, httpRoute("plain", "PUT /api/v1/keys/first"), addressOf(index));
      assert.equal((await send(site, write, addressOf(index), 500)).status, null, write.name);
    }),
  );
  await until(async () => /^kvorum_limit_waiting_requests 0$/m.test(await metrics(site)));
  const { kvs } = await site.etcd.raw.kv.range({ key: "\0", rangeEnd: "\0" });
  assert.doesNotMatch(kvs.map(({ key }) => Buffer.from(key)).join(), /other/);
  assert.equal((await fetch(`${site.url}/v2/keys/other`)).status, 404);
});
