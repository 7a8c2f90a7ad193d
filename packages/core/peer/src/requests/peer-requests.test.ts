/** Tests the client, the handler and the wire format of peer requests over loopback. */

import assert from "node:assert/strict";
import { createServer, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { FakeTime, realTimers } from "@kvorum/base/testing";
import { type ErrorCode, etcdserverpb, RequestError } from "@kvorum/proto";
import { PeerLease, PeerRequestError, type PeerServices } from "../requests-port.ts";
import { HttpPeerRequests } from "./http-peer-requests.ts";
import { MAX_RENEWAL_BATCH } from "./limits.ts";
import {
  CLUSTER_ID,
  type Loopback,
  rawRequest,
  serve,
  serveServices,
  serveWith,
} from "./testing/loopback.ts";

const LIMITS = { timeoutMs: 5000 };
const BIG_ID = 0xfedc_ba98_7654_3211n;

const member = (fields: Partial<etcdserverpb.Member>): etcdserverpb.Member => ({
  ...etcdserverpb.createMember(),
  ...fields,
});

const memberList = [
  member({ ID: BIG_ID, peerURLs: ["http://b:1"], isLearner: true }),
  member({
    ID: 11624225787625375291n,
    name: "n<2>",
    peerURLs: ["http://a:1", "http://a:2"],
    clientURLs: ["http://a:3"],
  }),
];

async function start(
  t: TestContext,
  expected: Partial<PeerServices>,
): Promise<{ loopback: Loopback; requests: HttpPeerRequests; urls: readonly string[] }> {
  const loopback = await serveServices(expected);
  const requests = client(t);
  t.after(() => loopback[Symbol.asyncDispose]());
  return { loopback, requests, urls: [loopback.url] };
}

function client(t: TestContext, timers = realTimers): HttpPeerRequests {
  const requests = new HttpPeerRequests({ timers, clusterId: () => CLUSTER_ID, tls: null });
  t.after(() => requests.close());
  return requests;
}

function rejectsWith(code: ErrorCode): (error: unknown) => true {
  return (error) => {
    assert.ok(error instanceof RequestError, String(error));
    assert.equal(error.code, code);
    return true;
  };
}

test("members() returns members sorted, with exact 64-bit IDs and the cluster ID", async (t) => {
  const { requests, urls, loopback } = await start(t, { members: () => memberList });
  const { clusterId, members } = await requests.members(urls, LIMITS);
  assert.equal(clusterId, CLUSTER_ID);
  assert.deepEqual(members, [memberList[1], memberList[0]]);
  const raw = await rawRequest(loopback.port, { method: "GET", path: "/members" });
  assert.equal(raw.headers["content-type"], "application/json");
  assert.equal(raw.headers["x-etcd-cluster-id"], "ba727bc531d249a5");
  assert.equal(
    raw.text,
    '[{"id":11624225787625375291,"peerURLs":["http://a:1","http://a:2"],"name":"n\\u003c2\\u003e",' +
      '"clientURLs":["http://a:3"]},{"id":18364758544493064721,"peerURLs":["http://b:1"],"isLearner":true}]\n',
  );
});

test("a request succeeds if the host does not have the source address, as behind NAT", async (t) => {
  const { urls } = await start(t, { members: () => memberList });
  const options = { timers: realTimers, clusterId: () => CLUSTER_ID, tls: null };
  const requests = new HttpPeerRequests({ ...options, localAddress: "192.0.2.1" });
  t.after(() => requests.close());
  assert.equal((await requests.members(urls, LIMITS)).clusterId, CLUSTER_ID);
});

test("members() rejects a response that is not a valid membership", async (t) => {
  const bodies = ["", "{}", "[1]", '[{"id":1.5}]', '[{"id":-1}]', '[{"id":1,"peerURLs":[2]}]'];
  for (const body of bodies) {
    await using loopback = await serve((_request, response) => {
      response.writeHead(200, { "X-Etcd-Cluster-ID": "1" }).end(body);
    });
    await assert.rejects(client(t).members([loopback.url], LIMITS), PeerRequestError, body);
  }
  await using nameless = await serve((_request, response) => response.end("[]\n"));
  await assert.rejects(client(t).members([nameless.url], LIMITS), PeerRequestError);
});

test("versions() distinguishes undecided or missing versions from known ones", async (t) => {
  let versions: ReturnType<PeerServices["versions"]> = {
    server: "3.7.1",
    cluster: null,
    storage: null,
  };
  const { requests, urls, loopback } = await start(t, { versions: () => versions });
  assert.deepEqual(await requests.versions(urls, LIMITS), {
    ...versions,
    isKvorum: true,
  });
  const raw = await rawRequest(loopback.port, { method: "GET", path: "/version" });
  assert.equal(raw.text, '{"etcdserver":"3.7.1","etcdcluster":"not_decided","storage":"unknown"}');
  assert.equal(raw.headers["x-etcd-cluster-id"], undefined);
  versions = { server: "3.7.1", cluster: "3.7.0", storage: "3.7.0" };
  assert.deepEqual(await requests.versions(urls, LIMITS), {
    ...versions,
    isKvorum: true,
  });
  await using old = await serve((_request, response) =>
    response.end('{"etcdserver":"3.4.23","etcdcluster":"3.4.0"}'),
  );
  assert.deepEqual(await requests.versions([old.url], LIMITS), {
    server: "3.4.23",
    cluster: "3.4.0",
    storage: null,
  });
});

test("isDowngradeEnabled() returns true or false, and rejects the 404 of a release without the endpoint", async (t) => {
  let respond: () => Promise<boolean> = async () => true;
  const { requests, urls, loopback } = await start(t, { isDowngradeEnabled: () => respond() });
  assert.equal(await requests.isDowngradeEnabled(urls, LIMITS), true);
  respond = async () => false;
  assert.equal(await requests.isDowngradeEnabled(urls, LIMITS), false);
  respond = () => Promise.reject(new RequestError("Timeout"));
  const raw = await rawRequest(loopback.port, { method: "GET", path: "/downgrade/enabled" });
  assert.equal(raw.status, 500);
  assert.equal(raw.text, "failed linearized read: etcdserver: request timed out\n");
  await using old = await serve((_request, response) =>
    response.writeHead(404).end("404 page not found\n"),
  );
  await assert.rejects(
    requests.isDowngradeEnabled([old.url], LIMITS),
    (error) => error instanceof PeerRequestError && error.status === 404,
  );
});

test("promote() sends the decimal ID and the token, and propagates each error", async (t) => {
  const requested: (readonly [bigint, string])[] = [];
  let respond: () => Promise<readonly etcdserverpb.Member[]> = async () => memberList;
  const { requests, urls, loopback } = await start(t, {
    promote: (id, token) => {
      requested.push([id, token]);
      return respond();
    },
  });
  assert.equal((await requests.promote(urls, BIG_ID, LIMITS)).length, 2);
  await requests.promote(urls, BIG_ID, { ...LIMITS, token: "abc.7" });
  assert.deepEqual(requested, [
    [BIG_ID, ""],
    [BIG_ID, "abc.7"],
  ]);
  const verdicts = [
    ["MemberNotFound", 404, "membership: ID not found\n"],
    ["MemberNotLearner", 412, "membership: can only promote a learner member\n"],
    [
      "LearnerNotReady",
      412,
      "etcdserver: can only promote a learner member which is in sync with leader\n",
    ],
  ] as const;
  const path = `/members/promote/${BIG_ID}`;
  for (const [code, status, text] of verdicts) {
    respond = () => Promise.reject(new RequestError(code));
    const raw = await rawRequest(loopback.port, { method: "POST", path });
    assert.deepEqual([raw.status, raw.text], [status, text]);
    await assert.rejects(requests.promote(urls, BIG_ID, LIMITS), rejectsWith(code));
  }
  respond = () => Promise.reject(new RequestError("NotEnoughStarted"));
  const raw = await rawRequest(loopback.port, { method: "POST", path });
  assert.deepEqual([raw.status, raw.text], [500, '{"message":"Internal Server Error"}']);
  await assert.rejects(requests.promote(urls, 1n, LIMITS), PeerRequestError);
  for (const id of ["x", "18446744073709551616", "-1", ""]) {
    const unknown = await rawRequest(loopback.port, {
      method: "POST",
      path: `/members/promote/${id}`,
    });
    assert.deepEqual([unknown.status, unknown.text], [404, `member ${id} not found in cluster\n`]);
  }
  assert.deepEqual(loopback.failures, []);
});

test("promote() treats 408 as a timeout and never retries", async (t) => {
  let count = 0;
  await using loopback = await serve((_request, response) => {
    count++;
    response.writeHead(408).end("late\n");
  });
  await assert.rejects(client(t).promote([loopback.url], 1n, LIMITS), rejectsWith("Timeout"));
  assert.equal(count, 1);
});

test("hashKv() sends a GET with a body and identifies errors by their messages", async (t) => {
  let respond: PeerServices["hashKv"] = async (revision) => ({
    hash: 581434951,
    revision: 7,
    compactRevision: -1,
    hashRevision: revision,
  });
  const { requests, urls, loopback } = await start(t, { hashKv: (revision) => respond(revision) });
  assert.deepEqual(await requests.hashKv(urls, 5, LIMITS), {
    hash: 581434951,
    revision: 7,
    compactRevision: -1,
    hashRevision: 5,
  });
  const get = (body: string, headers: Record<string, string> = {}) =>
    rawRequest(loopback.port, {
      method: "GET",
      path: "/members/hashkv",
      headers,
      body: utf8ToBytes(body),
    });
  const raw = await get("{}");
  assert.equal(raw.text, '{"header":{"revision":7},"hash":581434951,"compact_revision":-1}');
  for (const body of ["", "x", "[]", "5", '{"revision":"5"}', '{"revision":1.5}']) {
    const rejected = await get(body);
    assert.deepEqual(
      [rejected.status, rejected.text],
      [400, "error unmarshalling request\n"],
      body,
    );
  }
  for (const code of ["Compacted", "FutureRev"] as const) {
    respond = () => Promise.reject(new RequestError(code));
    await assert.rejects(requests.hashKv(urls, 5, LIMITS), rejectsWith(code));
  }
  assert.equal((await get("{}")).text, "mvcc: required revision is a future revision\n");
  const foreign = await get("{}", { "X-Etcd-Cluster-ID": "1" });
  assert.deepEqual([foreign.status, foreign.text], [412, "cluster ID mismatch\n"]);
  const stranger = new HttpPeerRequests({ timers: realTimers, clusterId: () => 1n, tls: null });
  t.after(() => stranger.close());
  await assert.rejects(stranger.hashKv(urls, 5, LIMITS), rejectsWith("ClusterIDMismatch"));
});

test("digest() is a separate request, with the errors of hashKv()", async (t) => {
  const digest = { hash: 0xffff_ffff, revision: 7, compactRevision: 0, hashRevision: 5 };
  const { requests, urls } = await start(t, {
    digest: async (revision) => {
      if (revision > 7) throw new RequestError("FutureRev");
      return { ...digest, hashRevision: revision };
    },
  });
  assert.deepEqual(await requests.digest(urls, 5, LIMITS), digest);
  await assert.rejects(requests.digest(urls, 8, LIMITS), rejectsWith("FutureRev"));
});

test("the serving member aborts hashKv() when the requester disconnects", async (t) => {
  let aborted = (): void => {};
  const isAborted = new Promise<void>((resolve) => {
    aborted = resolve;
  });
  const { requests, urls } = await start(t, {
    hashKv: (_revision, signal) =>
      new Promise((_resolve, reject) => {
        requests.close();
        signal!.addEventListener("abort", () => {
          reject(new RequestError("Canceled"));
          aborted();
        });
      }),
  });
  await assert.rejects(requests.hashKv(urls, 5, LIMITS));
  await isAborted;
});

test("renewLease() and timeToLive() use etcd's wire format", async (t) => {
  const id = 0x5440a1f8_45f2bd06n;
  // The encoded fields for keys `a` and `b`.
  const packed = Uint8Array.of(0x2a, 1, 0x61, 0x2a, 1, 0x62);
  const { requests, urls, loopback } = await start(t, {
    renewLease: async () => 60,
    timeToLive: async (request) =>
      new PeerLease({
        id: request.id,
        ttl: 59,
        grantedTtl: 60,
        packedKeys: request.keys ? packed : new Uint8Array(0),
      }),
  });
  const post = (path: string, hex: string) =>
    rawRequest(loopback.port, { method: "POST", path, body: Buffer.from(hex, "hex") });
  const renewed = await post("/leases", "0886facaaf84bfa8a054");
  assert.equal(Buffer.from(renewed.text, "latin1").toString("hex"), "1086facaaf84bfa8a054183c");
  assert.equal(renewed.headers["content-type"], "application/protobuf");
  const left = await post("/leases/internal", "0a0a0886facaaf84bfa8a054");
  assert.equal(
    Buffer.from(left.text, "latin1").toString("hex"),
    "0a100a001086facaaf84bfa8a054183b203c",
  );
  const withKeys = await post("/leases/internal", "0a0c0886facaaf84bfa8a0541001");
  assert.equal(
    Buffer.from(withKeys.text, "latin1").toString("hex"),
    "0a160a001086facaaf84bfa8a054183b203c2a01612a0162",
  );
  assert.equal(await requests.renewLease(urls, id, LIMITS), 60);
  const { keys, packedKeys } = await requests.timeToLive(urls, { id, keys: true }, LIMITS);
  assert.deepEqual(Uint8Array.from(packedKeys), packed);
  assert.deepEqual(
    keys.map((key) => Buffer.from(key).toString()),
    ["a", "b"],
  );
  assert.deepEqual(
    { ...(await requests.timeToLive(urls, { id, keys: false }, LIMITS)) },
    { id, ttl: 59, grantedTtl: 60, packedKeys: Buffer.alloc(0) },
  );
});

test("lease requests map each error to an HTTP response and back", async (t) => {
  let code: ErrorCode = "LeaseNotFound";
  const failWith = () => Promise.reject(new RequestError(code));
  const { requests, urls, loopback } = await start(t, {
    renewLease: failWith,
    timeToLive: failWith,
  });
  const table = [
    ["LeaseNotFound", 404, 404, "lease not found\n"],
    [
      "TimeoutWaitAppliedIndex",
      408,
      408,
      "waiting for node to catch up its applied index has timed out\n",
    ],
    ["NotPrimaryLessor", 400, 500, "not a primary lessor\n"],
  ] as const;
  for (const [each, renewStatus, timeToLiveStatus, text] of table) {
    code = each;
    const renew = await rawRequest(loopback.port, { method: "POST", path: "/leases" });
    assert.deepEqual([renew.status, renew.text], [renewStatus, text]);
    const body = Buffer.from("0a020801", "hex");
    const path = "/leases/internal";
    const timeToLive = await rawRequest(loopback.port, { method: "POST", path, body });
    assert.deepEqual([timeToLive.status, timeToLive.text], [timeToLiveStatus, text]);
    await assert.rejects(requests.renewLease(urls, 1n, LIMITS), rejectsWith(each));
    const request = { id: 1n, keys: false };
    await assert.rejects(requests.timeToLive(urls, request, LIMITS), rejectsWith(each));
  }
});

test("PeerRequestHandler rejects malformed and oversized lease requests", async (t) => {
  const { loopback } = await start(t, {});
  for (const path of ["/leases", "/leases/internal"]) {
    const bad = await rawRequest(loopback.port, {
      method: "POST",
      path,
      body: Buffer.from([0xff]),
    });
    assert.deepEqual([bad.status, bad.text], [400, "error unmarshalling request\n"]);
    assert.equal(bad.headers["x-content-type-options"], "nosniff");
    const body = new Uint8Array(64 * 1024 + 1);
    const long = await rawRequest(loopback.port, { method: "POST", path, body });
    assert.deepEqual([long.status, long.text], [413, "http: request body too large\n"]);
    const get = await rawRequest(loopback.port, { method: "GET", path });
    assert.deepEqual(
      [get.status, get.text, get.headers.allow],
      [405, "Method Not Allowed\n", undefined],
    );
  }
});

test("PeerRequestHandler sets the Allow header on 405 and ignores other paths", async (t) => {
  const { loopback } = await start(t, { members: () => [] });
  const allowed = [
    ["/members", "GET"],
    ["/members/hashkv", "GET"],
    ["/version", "GET"],
    ["/downgrade/enabled", "GET"],
    ["/members/promote/1", "POST"],
  ] as const;
  for (const [path, method] of allowed) {
    const raw = await rawRequest(loopback.port, { method: "PUT", path });
    assert.deepEqual(
      [raw.status, raw.text, raw.headers.allow],
      [405, "Method Not Allowed\n", method],
    );
  }
  for (const path of ["/", "/members/", "/members/x", "/raft", "/leases/x", "/members/promote"]) {
    assert.equal((await rawRequest(loopback.port, { method: "GET", path })).status, 404, path);
  }
  assert.equal(
    (await rawRequest(loopback.port, { method: "GET", path: "/members?a=1" })).status,
    200,
  );
});

test("PeerRequestHandler responds with 500 and reports an unexpected service error", async (t) => {
  const bug = new TypeError("bug");
  const { loopback } = await start(t, { hashKv: () => Promise.reject(bug) });
  const raw = await rawRequest(loopback.port, {
    method: "GET",
    path: "/members/hashkv",
    body: utf8ToBytes("{}"),
  });
  assert.equal(raw.status, 500);
  assert.deepEqual(loopback.failures, [bug]);
});

test("requests try the next URL if one returns no usable response", async (t) => {
  const { requests, loopback } = await start(t, {
    versions: () => ({ server: "3.7.1", cluster: "3.7.0", storage: null }),
  });
  await using broken = await serve((request) => request.socket.destroy());
  await using garbled = await serve((_request, response) => response.end("<html>"));
  const urls = ["bogus", "ftp://127.0.0.1:1", broken.url, garbled.url, loopback.url];
  assert.equal((await requests.versions(urls, LIMITS)).server, "3.7.1");
  await assert.rejects(requests.versions([], LIMITS), PeerRequestError);
});

test("an application error from one URL is not retried on the next", async (t) => {
  let count = 0;
  const { requests, urls } = await start(t, {
    renewLease: () => {
      count++;
      return Promise.reject(new RequestError("LeaseNotFound"));
    },
  });
  const twice = [...urls, ...urls];
  await assert.rejects(requests.renewLease(twice, 1n, LIMITS), rejectsWith("LeaseNotFound"));
  assert.equal(count, 1);
});

test("a request to an unresponsive member times out, with one timeout for all URLs", async (t) => {
  const timers = new FakeTime();
  let arrived: () => void = () => {};
  const arrival = new Promise<void>((resolve) => {
    arrived = resolve;
  });
  let count = 0;
  await using silent = await serve(() => {
    count++;
    arrived();
  });
  const requests = client(t, timers);
  const requested = requests.versions([silent.url, silent.url], LIMITS);
  await arrival;
  timers.advance(LIMITS.timeoutMs);
  await assert.rejects(requested, /GET .*\/version: request timed out/);
  assert.equal(count, 1);
  assert.equal(timers.waitingCount, 0);
});

test("close() aborts in-flight requests and rejects later ones", async (t) => {
  let arrived: () => void = () => {};
  const arrival = new Promise<void>((resolve) => {
    arrived = resolve;
  });
  await using silent = await serve(() => arrived());
  const requests = client(t);
  const requested = requests.versions([silent.url], LIMITS);
  await arrival;
  requests.close();
  await assert.rejects(requested, /the connections were closed/);
  await assert.rejects(requests.versions([silent.url], LIMITS), /the connections were closed/);
});

/** Creates a server that resets each connection on its second request. */
function forgetfulServer(seen: { connections: number; requests: string[] }) {
  const carried = new Map<Socket, number>();
  const server = createServer((request: IncomingMessage, response) => {
    const count = (carried.get(request.socket) ?? 0) + 1;
    carried.set(request.socket, count);
    seen.requests.push(request.url ?? "");
    if (count > 1) {
      request.socket.resetAndDestroy();
      return;
    }
    response.setHeader("X-Etcd-Cluster-ID", "1");
    response.end(request.url === "/members" ? "[]\n" : '{"etcdserver":"3.4.23"}');
  });
  server.on("connection", () => seen.connections++);
  return server;
}

test("requests survive the reset of a keep-alive connection", async (t) => {
  const seen = { connections: 0, requests: [] as string[] };
  await using loopback = await serveWith(forgetfulServer(seen));
  const requests = client(t);
  for (let i = 0; i < 3; i++) {
    assert.equal((await requests.versions([loopback.url], LIMITS)).server, "3.4.23");
  }
  assert.ok(seen.connections >= 2 && seen.requests.length > 3, JSON.stringify(seen));
});

test("promote() uses a dedicated connection", async (t) => {
  const seen = { connections: 0, requests: [] as string[] };
  await using loopback = await serveWith(forgetfulServer(seen));
  const requests = client(t);
  await requests.members([loopback.url], LIMITS);
  await assert.rejects(requests.promote([loopback.url], 1n, LIMITS), PeerRequestError);
  assert.deepEqual(seen.requests, ["/members", "/members/promote/1"]);
  assert.equal(seen.connections, 2);
});

test("renewLeases() sends a full batch, and returns null if the path is not served", async (t) => {
  const ids = Array.from({ length: MAX_RENEWAL_BATCH }, (_, index) => BigInt(index - 1));
  const batch = { ids, waitsForApply: true };
  const { requests, urls, loopback } = await start(t, {
    renewLeases: async (received) => (received.waitsForApply ? received.ids.map(Number) : []),
  });
  assert.deepEqual(await requests.renewLeases(urls, batch, LIMITS), ids.map(Number));
  await assert.rejects(
    requests.renewLeases(urls, { ids, waitsForApply: false }, LIMITS),
    /invalid response/,
  );
  const foreign = await rawRequest(loopback.port, { method: "POST", path: "/kvorum/leases" });
  assert.equal(foreign.status, 412);
  await using older = await serve((_request, response) => void response.writeHead(404).end());
  assert.equal(await requests.renewLeases([older.url], batch, LIMITS), null);
});
