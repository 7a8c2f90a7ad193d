import assert from "node:assert/strict";
import { test } from "node:test";
import { NameServer } from "@kvorum/base/testing";
import { parseResolverConfig } from "./resolver-files.ts";
import { lookUpSrv } from "./srv-lookup.ts";

test("lookUpSrv() applies the search list and ndots", async (t) => {
  const fullName = "_etcd._tcp.shop.svc.cluster.test";
  const server = await NameServer.listen((name) => (name === fullName ? ["e0.test:2380"] : []));
  t.after(() => server.close());
  const queriesFor = async (name: string, ndots: number): Promise<readonly string[]> => {
    const resolvConf = `search svc.cluster.test cluster.test\noptions ndots:${ndots}`;
    const [record] = await lookUpSrv(name, { resolvConf, servers: [server.address] });
    assert.deepEqual([record!.name, record!.port], ["e0.test", 2380]);
    return server.questions.splice(0);
  };
  assert.deepEqual(await queriesFor("_etcd._tcp.shop.svc", 5), [
    "_etcd._tcp.shop.svc.svc.cluster.test",
    fullName,
  ]);
  assert.deepEqual(await queriesFor("_etcd._tcp.shop", 1), ["_etcd._tcp.shop", fullName]);
  assert.deepEqual(await queriesFor(`${fullName}.`, 15), [fullName]);
  await assert.rejects(
    lookUpSrv("_none._tcp.test", { resolvConf: "", servers: [server.address] }),
    {
      message: `lookup _none._tcp.test on ${server.address}: no such host`,
    },
  );
});

test("lookUpSrv() times out after the configured number of attempts", async (t) => {
  const server = await NameServer.listen(() => null);
  t.after(() => server.close());
  const options = { resolvConf: "options timeout:1 attempts:1", servers: [server.address] };
  await assert.rejects(lookUpSrv("_etcd._tcp.test", options), {
    message: `lookup _etcd._tcp.test on ${server.address}: i/o timeout`,
  });
  assert.deepEqual(server.questions, ["_etcd._tcp.test"]);
});

test("parseResolverConfig() has the defaults and limits of the C library", () => {
  const numbers = (text: string): readonly number[] => {
    const { minDots, timeoutSeconds, attempts } = parseResolverConfig(text);
    return [minDots, timeoutSeconds, attempts];
  };
  assert.deepEqual(numbers(""), [1, 5, 2]);
  assert.deepEqual(numbers("options rotate ndots:0 timeout:0 attempts:0"), [0, 1, 1]);
  assert.deepEqual(numbers("options ndots:99\noptions timeout:99 attempts:99"), [15, 30, 5]);
});
