/** Tests host name resolution: configuration files, and late, wrong or missing DNS responses. */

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

test("candidateNames() tries the search domains first for short names", () => {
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

test("hostsAddresses() finds all entries for a name, ignoring case", () => {
  const hosts = "127.0.0.1\tlocalhost\r\n10.0.0.5 M1 m1.lan # m9\n\n::5 m1\n10.0.0.6 m2";
  assert.deepEqual(hostsAddresses(hosts, "m1"), ["10.0.0.5", "::5"]);
  assert.deepEqual(hostsAddresses(hosts, "m1.lan."), ["10.0.0.5"]);
  assert.deepEqual(hostsAddresses(hosts, "m9"), []);
});

test("hostsNames() finds all names for an address, in any notation", () => {
  const hosts = "127.0.0.1\tlocalhost\r\n10.0.0.5 M1 m1.lan # m9\n\n::5 m5\n0:0::5 m6\n10.0.0.5 m7";
  assert.deepEqual(hostsNames(hosts, "10.0.0.5"), ["M1", "m1.lan", "m7"]);
  assert.deepEqual(hostsNames(hosts, "::5"), ["m5", "m6"]);
  assert.deepEqual(hostsNames(hosts, "10.0.0.50"), []);
});

function sources(given: Partial<NameSources>): NameSources {
  return {
    readFile: () => null,
    query: () => Promise.resolve([]),
    querySystem: () => Promise.resolve([]),
    ...given,
  };
}

const never = new AbortController().signal;

test("nameResolver() tries the hosts file, then name servers, then the system resolver", async () => {
  const requested: string[] = [];
  const resolve = nameResolver(
    sources({
      readFile: (path) => (path === "/etc/hosts" ? "10.0.0.1 one" : "search lan"),
      query: async (name) => {
        requested.push(name);
        return name === "two.lan" ? ["10.0.0.2"] : [];
      },
      querySystem: async (name) => (name === "three" ? ["10.0.0.3"] : []),
    }),
  );
  assert.deepEqual(await resolve("one", never), ["10.0.0.1"]);
  assert.deepEqual(await resolve("two", never), ["10.0.0.2"]);
  assert.deepEqual(await resolve("three", never), ["10.0.0.3"]);
  assert.deepEqual(requested, ["two.lan", "three.lan", "three"]);
  assert.deepEqual(await resolve("192.0.2.7", never), ["192.0.2.7"]);
  await assert.rejects(resolve("four", never), { message: "no such host" });
});

test("beyondHostsFile() queries name servers even for names in the hosts file", async () => {
  const given = sources({
    readFile: (path) => (path === "/etc/hosts" ? "127.0.1.1 node1.lan node1" : "search lan"),
    query: async (name) => (name === "node1.lan" ? ["10.0.0.1"] : []),
  });
  assert.deepEqual(await nameResolver(given)("node1", never), ["127.0.1.1"]);
  assert.deepEqual(await nameResolver(beyondHostsFile(given))("node1", never), ["10.0.0.1"]);
});

test("nameResolver() skips the system resolver while an earlier call to it is pending", async () => {
  let calls = 0;
  const resolve = nameResolver(
    sources({
      query: () => Promise.reject(new Error("timeout")),
      querySystem: () => {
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

test("queryNameServers() returns both address families, or one if the other query gets no response", async () => {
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

/** Creates a CachingResolver whose lookups the test completes manually. */
function manualNames(): {
  readonly time: FakeTime;
  readonly book: CachingResolver;
  readonly queries: ((response: readonly string[] | Error) => Promise<void>)[];
} {
  const time = new FakeTime();
  const queries: ((response: readonly string[] | Error) => Promise<void>)[] = [];
  const book = new CachingResolver({
    clock: time,
    timers: time,
    resolve: (_name, signal) =>
      new Promise((resolve, reject) => {
        signal.addEventListener("abort", () => reject(signal.reason));
        queries.push((response) => {
          if (response instanceof Error) reject(response);
          else resolve(response);
          return settled();
        });
      }),
  });
  return { time, book, queries };
}

test("CachingResolver shares one lookup among concurrent callers and caches it for a second", async () => {
  const { time, book, queries } = manualNames();
  const waiting = [book.addresses("m1"), book.addresses("m1")];
  await queries[0]!(["192.0.2.1"]);
  assert.deepEqual(await Promise.all(waiting), [["192.0.2.1"], ["192.0.2.1"]]);
  await book.addresses("m1");
  assert.equal(queries.length, 1);
  time.advance(1000);
  const later = book.addresses("m1");
  await queries[1]!(["192.0.2.9"]);
  assert.deepEqual(await later, ["192.0.2.9"]);
  assert.equal(time.waitingCount, 0);
});

test("CachingResolver falls back to the last good addresses if a lookup stalls or fails", async () => {
  const { time, book, queries } = manualNames();
  const first = book.addresses("m1");
  await queries[0]!(["192.0.2.1"]);
  await first;
  time.advance(5000);
  const silent = book.addresses("m1");
  time.advance(REMEMBERED_AFTER_MS);
  assert.deepEqual(await silent, ["192.0.2.1"]);
  // The late response is used for the next connection.
  await queries[1]!(["192.0.2.2"]);
  assert.deepEqual(await book.addresses("m1"), ["192.0.2.2"]);
  time.advance(5000);
  const failed = book.addresses("m1");
  await queries[2]!(new Error("SERVFAIL"));
  assert.deepEqual(await failed, ["192.0.2.2"]);
});

test("CachingResolver times out on a name that has never resolved, and retries on the next call", async () => {
  const { time, book, queries } = manualNames();
  const lost = book.addresses("m1");
  const outcome = assert.rejects(lost, { message: "lookup m1: request timed out" });
  time.advance(LOOKUP_DEADLINE_MS);
  await outcome;
  const found = book.addresses("m1");
  await queries[1]!(["192.0.2.1"]);
  assert.deepEqual(await found, ["192.0.2.1"]);
});

test("CachingResolver lists an address that worked after those of a wrong response", async () => {
  const { time, book, queries } = manualNames();
  const first = book.addresses("m1");
  await queries[0]!(["192.0.2.1"]);
  await first;
  book.worked("m1", "192.0.2.1");
  time.advance(5000);
  const wrong = book.addresses("m1");
  await queries[1]!(["192.0.2.66"]);
  assert.deepEqual(await wrong, ["192.0.2.66", "192.0.2.1"]);
  book.failed("m1");
  assert.deepEqual(await book.addresses("m1"), ["192.0.2.1", "192.0.2.66"]);
});

test("CachingResolver caches a bounded number of names", async () => {
  const { book, queries } = manualNames();
  for (let i = 0; i <= MAX_REMEMBERED_NAMES; i++) {
    const found = book.addresses(`m${i}`);
    await queries[i]!(["192.0.2.1"]);
    await found;
  }
  void book.addresses(`m${MAX_REMEMBERED_NAMES}`);
  assert.equal(queries.length, MAX_REMEMBERED_NAMES + 1);
  void book.addresses("m0");
  assert.equal(queries.length, MAX_REMEMBERED_NAMES + 2);
});
