import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd, ServiceRegistry } from "@kvorum/library";
import { kvorumServer, MemberProcess } from "@kvorum/testkit";
import { callApi, eventually, untilCheckers } from "../testing/catalog-calls.ts";

test("a registration beyond the memory limit fails, and every other one is served", async () => {
  const server = kvorumServer()!;
  await using member = await MemberProcess.start({
    command: { ...server, argv: ["env", "NODE_OPTIONS=--max-old-space-size=128", ...server.argv] },
    flags: ["--unsafe-no-fsync", "--enable-catalog"],
  });
  const url = member.clientUrl;
  using etcd = new Etcd({ endpoints: url });
  await untilCheckers(url, 1);
  const instance = { address: "a:1", tags: Array(40).fill("t".repeat(2000)) };
  const put = async (id: number) => {
    const body = JSON.stringify(instance);
    const response = await fetch(`${url}/api/v1/services/web/${id}`, { method: "PUT", body });
    await response.text();
    return response.status;
  };
  const statuses: number[] = [];
  while (!statuses.includes(507)) {
    assert.ok(statuses.length < 200, statuses.join());
    statuses.push(...(await Promise.all([0, 1, 2].map((at) => put(statuses.length + at)))));
  }
  const accepted = statuses.filter((status) => status === 200).length;
  const { services } = await callApi(url, "GET /services");
  assert.deepEqual(
    [services[0].instances, await etcd.count({ prefix: "services/web/" })],
    [accepted, accepted],
  );
  assert.equal(await put(0), 200);

  await eventually("the published limit", async () => {
    const [checker] = await etcd.getAll({ prefix: "kvorum/catalog/checkers/" });
    const { freeSpace = {} } = JSON.parse(checker!.value);
    return Object.values<number>(freeSpace).some((bytes) => bytes < 160_000);
  });
  const registry = new ServiceRegistry(etcd);
  await assert.rejects(registry.register("web", instance, { checks: [] }), { code: "Full" });
  await registry.register("other", instance, { checks: [] });

  for (const [service, options] of [
    ["plain", {}],
    ["checked", { checks: [] }],
  ] as const) {
    const register = () => registry.register(service, instance, { ...options, ttlSeconds: 600 });
    const results = await Promise.allSettled(Array.from({ length: accepted * 2 + 20 }, register));
    const failures = results.flatMap((one) => (one.status === "rejected" ? one.reason.code : []));
    assert.deepEqual(new Set(failures), new Set(["Full"]));
    const { services: all } = await callApi(url, "GET /services");
    assert.equal(
      all.find(({ name }: { name: string }) => name === service).instances,
      results.length - failures.length,
    );
  }
});
