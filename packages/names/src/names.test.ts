/** Look-ups of host names: what files say, what name servers answer late, wrongly or never. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime, NameServer, realTimers, settled } from "@kvorum/base/testing";
import { CachingResolver } from "./caching-resolver.ts";
import { LOOKUP_DEADLINE_MS, MAX_REMEMBERED_NAMES, REMEMBERED_AFTER_MS } from "./limits.ts";
import {
  candidateNames,
  hostsAddresses,
  hostsNames,
  parseResolverConfig,
} from "./resolver-files.ts";
import {
  beyondHostsFile,
  type NameSources,
  nameResolver,
  queryNameServers,
} from "./system-names.ts";

const KUBERNETES = `# made by the kubelet
search default.svc.cluster.local svc.cluster.local cluster.local
nameserver 10.96.0.10
options ndots:5 timeout:1
`;

test("candidateNames() puts short names into the search domains first", () => {
  const rules = parseResolverConfig(KUBERNETES);
  assert.deepEqual(candidateNames("etcd-0.etcd", rules), [
    "etcd-0.etcd.default.svc.cluster.local",
    "etcd-0.etcd.svc.cluster.local",
    "etcd-0.etcd.cluster.local",
    "etcd-0.etcd",
  ]);
  assert.deepEqual(candidateNames("etcd-0.etcd.", rules), ["etcd-0.etcd"]);
  const plain = parseResolverConfig("domain example.org.\nnameserver 192.0.2.1");
  assert.deepEqual(candidateNames("db1", plain), ["db1.example.org", "db1"]);
  assert.deepEqual(candidateNames("db1.lan", plain), ["db1.lan", "db1.lan.example.org"]);
  assert.deepEqual(candidateNames("db1", parseResolverConfig("")), ["db1"]);
});

test("hostsAddresses() finds all lines of a name, whatever its case", () => {
  const hosts = "127.0.0.1\tlocalhost\r\n10.0.0.5 M1 m1.lan # m9\n\n::5 m1\n10.0.0.6 m2";
  assert.deepEqual(hostsAddresses(hosts, "m1"), ["10.0.0.5", "::5"]);
  assert.deepEqual(hostsAddresses(hosts, "m1.lan."), ["10.0.0.5"]);
  assert.deepEqual(hostsAddresses(hosts, "m9"), []);
});

test("hostsNames() finds all names of an address, whatever its spelling", () => {
  const hosts = "127.0.0.1\tlocalhost\r\n10.0.0.5 M1 m1.lan # m9\n\n::5 m5\n0:0::5 m6\n10.0.0.5 m7";
  assert.deepEqual(hostsNames(hosts, "10.0.0.5"), ["M1", "m1.lan", "m7"]);
  assert.deepEqual(hostsNames(hosts, "::5"), ["m5", "m6"]);
  assert.deepEqual(hostsNames(hosts, "10.0.0.50"), []);
});

function sources(given: Partial<NameSources>): NameSources {
  return {
    readFile: () => null,
    query: () => Promise.resolve([]),
    askMachine: () => Promise.resolve([]),
    ...given,
  };
}

const never = new AbortController().signal;

test("nameResolver() asks the hosts file, then name servers, then the machine", async () => {
  const requested: string[] = [];
  const resolve = nameResolver(
    sources({
      readFile: (path) => (path === "/etc/hosts" ? "10.0.0.1 one" : "search lan"),
      query: async (name) => {
        requested.push(name);
        return name === "two.lan" ? ["10.0.0.2"] : [];
      },
      askMachine: async (name) => (name === "three" ? ["10.0.0.3"] : []),
    }),
  );
  assert.deepEqual(await resolve("one", never), ["10.0.0.1"]);
  assert.deepEqual(await resolve("two", never), ["10.0.0.2"]);
  assert.deepEqual(await resolve("three", never), ["10.0.0.3"]);
  assert.deepEqual(requested, ["two.lan", "three.lan", "three"]);
  assert.deepEqual(await resolve("192.0.2.7", never), ["192.0.2.7"]);
  await assert.rejects(resolve("four", never), { message: "no such host" });
});

test("beyondHostsFile() lets name servers answer for names of the hosts file", async () => {
  const given = sources({
    readFile: (path) => (path === "/etc/hosts" ? "127.0.1.1 node1.lan node1" : "search lan"),
    query: async (name) => (name === "node1.lan" ? ["10.0.0.1"] : []),
  });
  assert.deepEqual(await nameResolver(given)("node1", never), ["127.0.1.1"]);
  assert.deepEqual(await nameResolver(beyondHostsFile(given))("node1", never), ["10.0.0.1"]);
});

test("nameResolver() leaves the machine's resolver alone while that does not return", async () => {
  let calls = 0;
  const resolve = nameResolver(
    sources({
      query: () => Promise.reject(new Error("timeout")),
      askMachine: () => {
        calls++;
        return new Promise(() => {});
      },
    }),
  );
  const end = new AbortController();
  const first = resolve("one", end.signal);
  await assert.rejects(resolve("two", never), { message: "timeout" });
  end.abort(new Error("too late"));
  await assert.rejects(first, { message: "too late" });
  await assert.rejects(resolve("three", never), { message: "timeout" });
  assert.equal(calls, 1);
});

test("queryNameServers() takes both families, and one where the other has no answer", async () => {
  const server = await NameServer.listen((name) =>
    name === "both.test" ? ["192.0.2.1", "2001:db8::1"] : [],
  );
  const options = { timers: realTimers, signal: never, servers: [server.address] };
  assert.deepEqual(await queryNameServers("both.test", options), ["192.0.2.1", "2001:db8::1"]);
  assert.deepEqual(await queryNameServers("none.test", options), []);
  let questions = 0;
  server.script = () => (questions++ === 0 ? ["192.0.2.2", "2001:db8::2"] : null);
  assert.equal((await queryNameServers("half.test", options)).length, 1);
  server.script = () => null;
  const end = new AbortController();
  const silent = queryNameServers("silent.test", { ...options, signal: end.signal });
  end.abort();
  await assert.rejects(silent);
  await server.close();
});

/** A name service whose answers the test gives by hand. */
function manualNames(): {
  readonly time: FakeTime;
  readonly book: CachingResolver;
  readonly asked: ((response: readonly string[] | Error) => Promise<void>)[];
} {
  const time = new FakeTime();
  const asked: ((response: readonly string[] | Error) => Promise<void>)[] = [];
  const book = new CachingResolver({
    clock: time,
    timers: time,
    resolve: (_name, signal) =>
      new Promise((resolve, reject) => {
        signal.addEventListener("abort", () => reject(signal.reason));
        asked.push((response) => {
          if (response instanceof Error) reject(response);
          else resolve(response);
          return settled();
        });
      }),
  });
  return { time, book, asked };
}

test("CachingResolver asks once for all who wait, and not again for a second", async () => {
  const { time, book, asked } = manualNames();
  const waiting = [book.addresses("m1"), book.addresses("m1")];
  await asked[0]!(["192.0.2.1"]);
  assert.deepEqual(await Promise.all(waiting), [["192.0.2.1"], ["192.0.2.1"]]);
  await book.addresses("m1");
  assert.equal(asked.length, 1);
  time.advance(1000);
  const later = book.addresses("m1");
  await asked[1]!(["192.0.2.9"]);
  assert.deepEqual(await later, ["192.0.2.9"]);
  assert.equal(time.waitingCount, 0);
});

test("CachingResolver goes to the last good addresses where no answer or an error comes", async () => {
  const { time, book, asked } = manualNames();
  const first = book.addresses("m1");
  await asked[0]!(["192.0.2.1"]);
  await first;
  time.advance(5000);
  const silent = book.addresses("m1");
  time.advance(REMEMBERED_AFTER_MS);
  assert.deepEqual(await silent, ["192.0.2.1"]);
  // The late answer counts for the next connection.
  await asked[1]!(["192.0.2.2"]);
  assert.deepEqual(await book.addresses("m1"), ["192.0.2.2"]);
  time.advance(5000);
  const failed = book.addresses("m1");
  await asked[2]!(new Error("SERVFAIL"));
  assert.deepEqual(await failed, ["192.0.2.2"]);
});

test("CachingResolver gives up on a name that never had an answer, and asks again", async () => {
  const { time, book, asked } = manualNames();
  const lost = book.addresses("m1");
  const outcome = assert.rejects(lost, { message: "lookup m1: request timed out" });
  time.advance(LOOKUP_DEADLINE_MS);
  await outcome;
  const found = book.addresses("m1");
  await asked[1]!(["192.0.2.1"]);
  assert.deepEqual(await found, ["192.0.2.1"]);
});

test("CachingResolver keeps an address that worked behind a wrong answer", async () => {
  const { time, book, asked } = manualNames();
  const first = book.addresses("m1");
  await asked[0]!(["192.0.2.1"]);
  await first;
  book.worked("m1", "192.0.2.1");
  time.advance(5000);
  const wrong = book.addresses("m1");
  await asked[1]!(["192.0.2.66"]);
  assert.deepEqual(await wrong, ["192.0.2.66", "192.0.2.1"]);
  book.failed("m1");
  assert.deepEqual(await book.addresses("m1"), ["192.0.2.1", "192.0.2.66"]);
});

test("CachingResolver remembers a bounded number of names", async () => {
  const { book, asked } = manualNames();
  for (let i = 0; i <= MAX_REMEMBERED_NAMES; i++) {
    const found = book.addresses(`m${i}`);
    await asked[i]!(["192.0.2.1"]);
    await found;
  }
  void book.addresses(`m${MAX_REMEMBERED_NAMES}`);
  assert.equal(asked.length, MAX_REMEMBERED_NAMES + 1);
  void book.addresses("m0");
  assert.equal(asked.length, MAX_REMEMBERED_NAMES + 2);
});
