/** Consul's HTTP API and DNS, compared with a Consul server. The server's CPU time counts. */

import assert from "node:assert/strict";
import { ConsulClient } from "../consul-client.ts";
import { keyOf, list, repeat, VALUE } from "../loops.ts";
import type { Pass } from "../pass.ts";
import type { Suite } from "../suite.ts";

async function keysAndSessions(consul: ConsulClient, t: Pass): Promise<void> {
  const size = t.size(1000);
  const key = (i: number) => keyOf(`kv/${t.label}/`, i % size);
  await t.time("consul: kv put", { size }, () =>
    repeat(size, 32, (i) => consul.put(key(i), VALUE)),
  );
  const units = t.fixed(4000);
  await t.time("consul: kv get", { size, units }, () =>
    repeat(units, 32, (i) => consul.read(key(i), 340)),
  );
  const listing = (query: string, bytesPerKey: number) =>
    t.time(`consul: kv ${query}`, { size, units: size * 10 }, () =>
      repeat(10, 1, () => consul.read(`kv/${t.label}/?${query}`, size * bytesPerKey)),
    );
  await listing("recurse", 340);
  await listing("keys", 10);
  const Value = VALUE.toString("base64");
  await t.time("consul: txn of 50 sets", { size }, () =>
    repeat(Math.ceil(size / 50), 4, (batch) =>
      consul.put(
        "txn",
        list(50, (i) => ({
          KV: { Verb: "set", Key: keyOf(`txn-${t.label}/`, batch * 50 + i), Value },
        })),
      ),
    ),
  );
  const watchers = t.size(100);
  await t.time("consul: kv blocking, one key", { size: watchers, units: watchers * 3 }, () =>
    repeat(3, 1, (round) =>
      consul.wake(
        watchers,
        () => key(0),
        () => consul.put(key(0), `round ${round}`),
      ),
    ),
  );
  await t.time("consul: kv blocking, a key each", { size: watchers }, () =>
    consul.wake(watchers, key, () => repeat(watchers, 8, (i) => consul.put(key(i), "changed"))),
  );

  const count = t.size(200);
  const ids: string[] = [];
  const each = (name: string, call: (i: number) => Promise<unknown>) =>
    t.time(`consul: ${name}`, { size: count }, () => repeat(count, 16, call));
  await each("session create", async (i) => {
    ids[i] = (
      await consul.http.json<{ ID: string }>("PUT", "/v1/session/create", {
        TTL: "600s",
        LockDelay: "0s",
      })
    ).ID;
  });
  await each("session renew", (i) => consul.put(`session/renew/${ids[i]}`));
  await each("lock acquire", async (i) =>
    assert.equal(
      String(await consul.put(`kv/lock-${t.label}/${i}?acquire=${ids[i]}`, "held")).trim(),
      "true",
    ),
  );
  await t.time("consul: session list", { size: count, units: count * 10 }, () =>
    repeat(10, 1, () => consul.read("session/list", count * 100)),
  );
  await each("session destroy, with a lock", (i) => consul.put(`session/destroy/${ids[i]}`));
}

async function catalog(consul: ConsulClient, t: Pass): Promise<void> {
  const size = t.size(100);
  const name = `web-${t.label}`;
  await t.time("consul: catalog register", { size }, () =>
    repeat(size, 16, (i) => consul.register(name, i)),
  );
  const listing = (title: string, path: string, bytesEach: number) =>
    t.time(`consul: ${title}`, { size, units: size * 30 }, () =>
      repeat(30, 2, () => consul.read(path, size * bytesEach)),
    );
  await listing("health/service", `health/service/${name}?passing`, 400);
  await listing("catalog/service", `catalog/service/${name}`, 200);
  await listing("catalog/nodes", "catalog/nodes", 50);
  await listing("health/state", "health/state/any", 100);
  await t.time("consul: health/service while it changes", { size, units: size * 20 }, () =>
    repeat(20, 1, async (i) => {
      await consul.register(name, i % size, 9000 + i);
      await consul.read(`health/service/${name}?passing`, size * 400);
    }),
  );
  const dns = (type: "A" | "SRV", title: string, count: number, service: (i: number) => string) =>
    t.time(`dns: ${type}, ${title}`, { size, units: t.fixed(count) }, () =>
      repeat(4, 4, () =>
        consul.resolve(Math.ceil(t.fixed(count) / 4), (i) => ({
          type,
          name: `${service(i)}.service.consul`,
        })),
      ),
    );
  await dns("A", "large service", 300, () => name);
  await dns("SRV", "large service", 100, () => name);

  const small = (i: number) => `small-${t.label}-${i % size}`;
  const health = (i: number) => `health/service/${small(i)}`;
  await t.prepare(() =>
    repeat(size * 2, 32, (i) => consul.register(small(i), Math.floor(i / size))),
  );
  await dns("A", "many small services", 4000, small);
  await dns("SRV", "many small services", 4000, small);
  const units = t.fixed(2000);
  await t.time("consul: health/service, many small services", { size, units }, () =>
    repeat(units, 16, (i) => consul.read(`${health(i)}?passing`, 800)),
  );
  await listing("catalog/services", "catalog/services", 10);
  await t.time("consul: health blocking, one service", { size, units: size * 3 }, () =>
    repeat(3, 1, (round) =>
      consul.wake(
        size,
        () => health(0),
        () => consul.register(small(0), 0, 9000 + round),
      ),
    ),
  );
  await t.time("consul: health blocking, a service each", { size }, () =>
    consul.wake(size, health, () => repeat(size, 8, (i) => consul.register(small(i), 0, 7000))),
  );
  await t.time("consul: catalog deregister", { size }, () =>
    repeat(size, 16, (i) => consul.put("catalog/deregister", { Node: `${name}-${i}` })),
  );
}

async function agent(consul: ConsulClient, t: Pass): Promise<void> {
  const size = t.size(30);
  const id = (i: number) => `app-${t.label}-${i % size}`;
  const Check = { TTL: "600s", Status: "passing" };
  await t.time("consul: agent register, TTL check", { size }, () =>
    repeat(size, 8, (i) =>
      consul.put("agent/service/register", {
        ID: id(i),
        Name: `app-${i % 10}`,
        Port: 1000 + i,
        Check,
      }),
    ),
  );
  const units = t.fixed(2000);
  await t.time("consul: agent check pass", { size, units }, () =>
    repeat(units, 8, (i) => consul.put(`agent/check/pass/service:${id(i)}`)),
  );
  await t.time("consul: agent/services", { size, units: size * 100 }, () =>
    repeat(100, 2, () => consul.read("agent/services", size * 100)),
  );
  await t.time("consul: agent deregister", { size }, () =>
    repeat(size, 8, (i) => consul.put(`agent/service/deregister/${id(i)}`)),
  );
}

const consulSuite = (name: string, run: typeof agent): Suite => ({
  name: `consul ${name}`,
  needs: ["consul"],
  async start(side) {
    const consul = await ConsulClient.start(side);
    return (t) => run(consul, t);
  },
});

export const consulSuites: readonly Suite[] = [
  consulSuite("kv", keysAndSessions),
  consulSuite("catalog", catalog),
  consulSuite("agent", agent),
];
