import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { after, before, beforeEach, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { FakeProbe, Harness, type HarnessResponse, headerOf } from "../testing/gateway-harness.ts";
import { accessDenial } from "./access-layer.ts";
import { NodeExchange } from "./node-exchange.ts";
import { cleanPath, parseTarget, pathBytesOf } from "./request-path.ts";

let harness: Harness;

before(async () => {
  harness = await Harness.start();
});

beforeEach(() => {
  Object.assign(harness.probe, new FakeProbe());
});

after(() => harness.stop());

/**
 * Formats the status code, headers (except Date and Connection) and body for comparison with
 * etcd's.
 */
function shown(response: HarnessResponse): string {
  const headers = response.headers
    .filter(([name]) => name !== "Date" && name !== "Connection")
    .map(([name, value]) => `${name}: ${value}`);
  return [response.status, ...headers, "", response.body].join("\n");
}

const cors = [
  "Access-Control-Allow-Headers: accept, content-type, authorization",
  "Access-Control-Allow-Methods: POST, GET, OPTIONS, PUT, DELETE",
  "Access-Control-Allow-Origin: *",
];

test("/version returns three versions, byte for byte as etcd does", async () => {
  assert.equal(
    shown(await harness.get("/version")),
    [
      "200",
      ...cors,
      "Content-Type: application/json",
      "Content-Length: 62",
      "",
      '{"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"}',
    ].join("\n"),
  );
  harness.probe.cluster = null;
  harness.probe.storage = null;
  const early = await harness.get("/version");
  assert.equal(
    early.body,
    '{"etcdserver":"3.7.1","etcdcluster":"not_decided","storage":"unknown"}',
  );
});

test("/health returns etcd's healthy response and counts the success", async () => {
  const before = harness.metrics.healthSuccesses.value;
  assert.equal(
    shown(await harness.get("/health")),
    [
      "200",
      ...cors,
      "Content-Length: 29",
      "Content-Type: text/plain; charset=utf-8",
      "",
      '{"health":"true","reason":""}',
    ].join("\n"),
  );
  assert.equal(harness.metrics.healthSuccesses.value, before + 1);
  assert.deepEqual(harness.probe.reads, ["linearizable"]);
});

test("/health checks alarms, the leader and a read, in that order", async () => {
  const body = async (target: string): Promise<string> => {
    const response = await harness.get(target);
    if (response.status === 503)
      assert.equal(headerOf(response, "x-content-type-options"), "nosniff");
    return `${response.status} ${response.body}`;
  };
  const failure = (reason: string): string => `503 {"health":"false","reason":"${reason}"}\n`;
  const healthy = '200 {"health":"true","reason":""}';
  harness.probe.alarmKinds = ["NOSPACE", "CORRUPT"];
  harness.probe.leader = false;
  harness.probe.readFailures = { linearizable: "etcdserver: request timed out" };
  const before = harness.metrics.healthFailures.value;
  assert.equal(await body("/health"), failure("ALARM NOSPACE"));
  assert.equal(await body("/health?exclude=NOSPACE"), failure("ALARM CORRUPT"));
  assert.equal(await body("/health?exclude=NOSPACE,CORRUPT"), failure("ALARM NOSPACE"));
  const both = "/health?exclude=NOSPACE&exclude=CORRUPT";
  assert.equal(await body(both), failure("RAFT NO LEADER"));
  assert.equal(await body(`${both}&serializable=true`), healthy);
  assert.equal(await body(`${both}&serializable=1`), failure("RAFT NO LEADER"));
  assert.equal(await body("/health?serializable=true"), failure("ALARM NOSPACE"));
  harness.probe.leader = true;
  assert.equal(await body(both), failure("RANGE ERROR:etcdserver: request timed out"));
  harness.probe.alarmKinds = ["UNKNOWN"];
  assert.equal(await body("/health"), failure("ALARM UNKNOWN"));
  assert.equal(harness.metrics.healthFailures.value, before + 8);
});

test("methods other than GET are rejected with an Allow header", async () => {
  for (const [method, target] of [
    ["POST", "/health"],
    ["HEAD", "/health"],
    ["POST", "/livez"],
    ["PUT", "/readyz/data_corruption"],
    ["POST", "/version"],
    ["POST", "/debug/vars"],
  ]) {
    const response = await harness.request(harness.ports.client, method!, target!);
    assert.equal(response.status, 405);
    assert.equal(headerOf(response, "allow"), "GET");
    assert.equal(headerOf(response, "content-type"), "text/plain; charset=utf-8");
    assert.equal(response.body, method === "HEAD" ? "" : "Method Not Allowed\n");
  }
});

test("/livez and /readyz list their checks if verbose is set or a check fails", async () => {
  const body = async (target: string): Promise<string> => {
    const response = await harness.get(target);
    assert.equal(headerOf(response, "content-type"), "text/plain; charset=utf-8");
    return `${response.status} ${response.body}`;
  };
  harness.probe.alarmKinds = ["NOSPACE"];
  assert.equal(await body("/livez"), "200 ok\n");
  assert.equal(await body("/readyz"), "200 ok\n");
  assert.equal(await body("/livez?verbose"), "200 [+]serializable_read ok\nok\n");
  assert.equal(
    await body("/readyz?verbose=0"),
    "200 [+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n",
  );
  assert.equal(await body("/readyz/data_corruption"), "200 ok\n");
  assert.equal(await body("/readyz/non_learner?verbose"), "200 [+]non_learner ok\nok\n");
  harness.probe.alarmKinds = ["CORRUPT"];
  harness.probe.learner = true;
  harness.probe.readFailures = { linearizable: "etcdserver: request timed out" };
  assert.equal(
    await body("/readyz"),
    "503 [-]data_corruption failed: alarm activated: CORRUPT\n[+]serializable_read ok\n" +
      "[-]linearizable_read failed: etcdserver: request timed out\n" +
      "[-]non_learner failed: not supported for learner\n\n",
  );
  assert.equal(await body("/livez"), "200 ok\n");
  const three = "exclude=data_corruption&exclude=linearizable_read&exclude=non_learner";
  assert.equal(await body(`/readyz?${three}`), "200 ok\n");
  assert.match(await body("/readyz?exclude=data_corruption,linearizable_read"), /^503 /);
  assert.match(await body("/readyz/data_corruption?exclude=data_corruption"), /^503 /);
  for (const path of ["/readyz/nosuch", "/livez/", "/livez/data_corruption", "/readyz/a/b"]) {
    assert.equal(await body(path), "404 404 page not found\n");
  }
});

test("health checks update their gauge and counters", async () => {
  harness.probe.readFailures = { serializable: "x" };
  await harness.get("/livez");
  const { healthcheck, healthchecks } = harness.metrics;
  assert.equal(healthcheck.child("livez", "serializable_read").value, 0);
  const failures = healthchecks.child("livez", "serializable_read", "error").value;
  harness.probe.readFailures = {};
  await harness.get("/livez");
  assert.equal(healthcheck.child("livez", "serializable_read").value, 1);
  assert.equal(healthchecks.child("livez", "serializable_read", "error").value, failures);
});

test("/metrics accepts any method, supports gzip, and counts scrapes", async () => {
  const plain = await harness.get("/metrics");
  assert.equal(
    headerOf(plain, "content-type"),
    "text/plain; version=0.0.4; charset=utf-8; escaping=underscores",
  );
  assert.match(plain.body, /\netcd_server_has_leader 0\n/);
  assert.match(plain.body, /\npromhttp_metric_handler_requests_in_flight 1\n/);
  const posted = await harness.request(harness.ports.metrics, "POST", "/metrics");
  assert.equal(posted.status, 200);
  const packed = await harness.get("/metrics", { "Accept-Encoding": "br, gzip;q=0.5" });
  assert.equal(headerOf(packed, "content-encoding"), "gzip");
  const page = gunzipSync(Buffer.from(packed.body, "latin1")).toString();
  assert.match(page, /\npromhttp_metric_handler_requests_total\{code="200"\} 2\n/);
  const rejected = await harness.get("/metrics", { "Accept-Encoding": "gzip;q=0" });
  assert.equal(headerOf(rejected, "content-encoding"), undefined);
});

test("/debug/vars is JSON with sorted keys, and pprof and traces are not served", async () => {
  const response = await harness.get("/debug/vars");
  assert.equal(headerOf(response, "content-type"), "application/json; charset=utf-8");
  const parsed = JSON.parse(response.body) as { [name: string]: unknown };
  assert.deepEqual(Object.keys(parsed), [
    "cmdline",
    "file_descriptor_limit",
    "memstats",
    "raft.status",
  ]);
  assert.deepEqual(parsed["raft.status"], {
    id: "8e9e05c52164694d",
    term: 2,
    vote: "8e9e05c52164694d",
    commit: 9,
    lead: "8e9e05c52164694d",
    raftState: "StateLeader",
    applied: 9,
    progress: { "8e9e05c52164694d": { match: 9, next: 10, state: "StateReplicate" } },
    leadtransferee: "0",
  });
  for (const path of ["/debug/pprof/", "/debug/pprof", "/debug/requests", "/config/local/log"]) {
    assert.equal((await harness.get(path)).status, 404, path);
  }
});

test("the router returns plain-text 404s, redirects to clean paths and /v3/, and returns 400 for a non-path target", async () => {
  for (const path of ["/", "/nosuch", "/v2/keys/foo", "/v3alpha/kv/range", "/Version"]) {
    const response = await harness.get(path);
    assert.equal(`${response.status} ${response.body}`, "404 404 page not found\n", path);
    assert.equal(headerOf(response, "x-content-type-options"), "nosniff");
  }
  for (const [sent, location] of [
    ["/v3", "/v3/"],
    ["//version?a=b", "/version?a=b"],
    ["/x/../version", "/version"],
    ["/./health", "/health"],
    ["/v3/./kv/range", "/v3/kv/range"],
  ]) {
    const response = await harness.get(sent!);
    assert.equal(response.status, 301, sent);
    assert.equal(headerOf(response, "location"), location);
  }
  const posted = await harness.post("/v3//kv/range", "{}");
  assert.equal(`${posted.status}${posted.body}`, "307");
  assert.equal(headerOf(posted, "location"), "/v3/kv/range");
  assert.equal((await harness.get("/%zz")).status, 400);
  assert.equal((await harness.get("*")).status, 400);
  assert.equal((await harness.get("http://other/version")).status, 200);
});

test("OPTIONS is 200 and empty for every path", async () => {
  for (const target of ["/v3/kv/put", "/nosuch", "*"]) {
    const response = await harness.request(harness.ports.client, "OPTIONS", target);
    assert.equal(shown(response), ["200", ...cors, "Content-Length: 0", "", ""].join("\n"));
  }
});

test("connections stay open without a Connection header, as Go's do", async () => {
  const connection = harness.open("GET /version HTTP/1.1\r\nHost: a\r\n\r\n");
  await connection.until(/storage/);
  assert.equal(/connection:|keep-alive/i.test(connection.text), false);
  connection.socket.write("GET /livez HTTP/1.1\r\nHost: a\r\n\r\n");
  await connection.until(/ok\n$/);
  connection.socket.destroy();
  await connection.closed;
});

test("an h2c upgrade or an invalid WebSocket upgrade is served over HTTP/1.1", async () => {
  for (const upgrade of ["h2c", "websocket"]) {
    const connection = harness.open(
      `GET /version HTTP/1.1\r\nHost: a\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: ${upgrade}\r\nHTTP2-Settings: AAMAAABkAAQAAP__\r\n\r\n`,
    );
    await connection.until(/HTTP\/1\.1 200 OK.*storage/s);
    connection.socket.write("GET /livez HTTP/1.1\r\nHost: a\r\n\r\n");
    await connection.until(/ok\n$/);
    connection.socket.destroy();
    await connection.closed;
  }
});

test("garbage and oversized headers close the connection without crashing the process", async () => {
  const garbage = await harness.raw(harness.ports.client, Buffer.from("\0\x01\x02\r\n\r\n"));
  assert.equal(garbage.status, 400);
  const huge = `GET / HTTP/1.1\r\nHost: a\r\nX: ${"x".repeat(1_200_000)}\r\n\r\n`;
  assert.equal((await harness.raw(harness.ports.client, Buffer.from(huge))).status, 431);
  assert.equal((await harness.get("/livez")).status, 200);
});

test("metrics listeners serve four endpoints, peer listeners /version; neither has CORS", async () => {
  const { metrics, peer } = harness.ports;
  for (const path of ["/metrics", "/health", "/livez", "/readyz"]) {
    const response = await harness.request(metrics, "GET", path);
    assert.equal(response.status, 200, path);
    assert.equal(headerOf(response, "access-control-allow-origin"), undefined);
  }
  for (const path of ["/version", "/debug/vars", "/v3/kv/range"]) {
    assert.equal((await harness.request(metrics, "GET", path)).status, 404, path);
  }
  assert.equal((await harness.request(peer, "GET", "/version")).status, 200);
  for (const path of ["/health", "/metrics", "/v3/kv/range"]) {
    assert.equal((await harness.request(peer, "GET", path)).status, 404, path);
  }
});

test("the host whitelist rejects other hosts with 421 on plaintext connections", async () => {
  const strict = await Harness.start({
    hostWhitelist: ["good.example", "::1"],
    corsOrigins: ["http://a.example:1", "http://b.example"],
  });
  try {
    const statusOf = async (host: string): Promise<number> =>
      (await strict.get("/version", { Host: host })).status;
    assert.equal(await statusOf("good.example"), 200);
    assert.equal(await statusOf("good.example:2379"), 200);
    assert.equal(await statusOf("[::1]:2379"), 200);
    assert.equal(await statusOf("evil.example:2379"), 421);
    const rejected = await strict.get("/version", { Host: 'evil"\\:1' });
    assert.match(rejected.body, /^\n.*CVE-2018-5702.*--host-whitelist "evil\\"\\\\"\n/s);
    assert.equal(headerOf(rejected, "access-control-allow-origin"), undefined);
    const metrics = await strict.request(strict.ports.metrics, "GET", "/health", {
      headers: { Host: "evil.example" },
    });
    assert.equal(metrics.status, 200);
    const originOf = async (origin: string): Promise<string | undefined> => {
      const response = await strict.get("/version", { Host: "good.example", Origin: origin });
      assert.equal(response.status, 200);
      return headerOf(response, "access-control-allow-origin");
    };
    assert.equal(await originOf("http://a.example:1"), "http://a.example:1");
    assert.equal(await originOf("http://b.example"), "http://b.example");
    assert.equal(await originOf("http://a.example"), undefined);
  } finally {
    await strict.stop();
  }
});

test("without --cors, no other site's page can use etcd's APIs, and other clients can", async () => {
  const own = await Harness.start({ corsOrigins: [], isV2Explicit: true });
  try {
    own.httpRoutes.add("/v2/", (exchange) => exchange.respond(200, ""));
    const browser = { "User-Agent": "Mozilla/5.0 (X11; Linux)" };
    const rebound = { Host: "other.example:2379" };
    const cases: readonly (readonly [Record<string, string>, number | null])[] = [
      [{ Host: "localhost", Origin: "https://other.example" }, 403],
      [{ Host: "localhost", Origin: "null" }, 403],
      [{ Host: "localhost", Origin: "http://localhost", "Sec-Fetch-Site": "cross-site" }, 403],
      [{ ...rebound, Origin: "http://other.example:2379" }, 421],
      [{ ...rebound, ...browser }, 421],
      [{ Host: "localhost:1", Origin: "http://localhost:1", ...browser }, null],
      [{ ...rebound, "User-Agent": "Patroni/4.0" }, null],
      [{ ...rebound, "User-Agent": "Patroni/4.0", "Accept-Language": "" }, 421],
      [
        { ...rebound, "User-Agent": "node", "Accept-Language": "*", "Sec-Fetch-Mode": "cors" },
        null,
      ],
      [{ ...rebound, "User-Agent": "Mozilla/5.0 (Windows NT) WindowsPowerShell/5.1" }, null],
      [{ ...rebound, "User-Agent": "Mozilla/5.0 (compatible; U; AnyEvent-HTTP/2.25)" }, null],
      [{ ...rebound, "User-Agent": "Mozilla/5.0 PowerShell/7", "Accept-Language": "en" }, 421],
    ];
    const upgrade = {
      Connection: "Upgrade, close",
      Upgrade: "websocket",
      "Sec-WebSocket-Version": "13",
      "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
    };
    for (const [headers, status] of cases) {
      const response = await own.get("/v2/keys", headers);
      assert.equal(response.status, status ?? 200, JSON.stringify(headers));
      assert.equal(headerOf(response, "access-control-allow-origin"), undefined);
      assert.equal((await own.get("/version", headers)).status, 200);
      if (status === null) continue;
      assert.equal((await own.get("/v3beta/kv/range", headers)).status, status);
      assert.equal((await own.get("/v3/watch", { ...headers, ...upgrade })).status, status);
    }
    own.probe.isAuthEnabled = () => true;
    assert.equal((await own.get("/v2/keys", { ...rebound, ...browser })).status, 421);
    assert.notEqual((await own.get("/v3/kv/range", { ...rebound, ...browser })).status, 421);
  } finally {
    await own.stop();
  }
});

test("accessDenial() skips the host check on TLS, and rejects a common name only on gateway paths", () => {
  const rules = {
    hostWhitelist: ["good"],
    rejectsGatewayCertificates: true,
    isAuthEnabled: () => true,
  };
  const applicant = { isSecure: true, host: "evil", tlsCommonName: "root" };
  assert.equal(accessDenial(applicant, "/v3/kv/range", rules)?.status, 400);
  assert.equal(accessDenial(applicant, "/health", rules), null);
  assert.equal(accessDenial({ ...applicant, tlsCommonName: null }, "/v3/kv/range", rules), null);
  const open = { ...rules, isAuthEnabled: () => false };
  assert.equal(accessDenial(applicant, "/v3/kv/range", open), null);
});

test("the longest prefix wins, and only client listeners serve added routes", async () => {
  const own = await Harness.start();
  try {
    own.httpRoutes.add("/a/", (exchange, path) => exchange.respond(200, `a ${path}`));
    own.httpRoutes.add("/a/b/", (exchange, path) => exchange.respond(200, `b ${path}`));
    assert.equal((await own.get("/a/b/c")).body, "b /a/b/c");
    assert.equal((await own.get("/a/bc")).body, "a /a/bc");
    assert.equal(headerOf(await own.get("/a"), "location"), "/a/");
    assert.equal(headerOf(await own.get("/a//c"), "location"), "/a/c");
    assert.equal((await own.request(own.ports.metrics, "GET", "/a/")).status, 404);
  } finally {
    await own.stop();
  }
});

test("a raw route gets uncleaned paths and OPTIONS, without CORS headers", async () => {
  const own = await Harness.start({ hostWhitelist: ["127.0.0.1"] });
  try {
    own.httpRoutes.add("/raw/", (exchange, path) => exchange.respond(202, path), { isRaw: true });
    const response = await own.request(own.ports.client, "OPTIONS", "/raw//x");
    assert.deepEqual([response.status, response.body], [202, "/raw//x"]);
    assert.equal(headerOf(response, "access-control-allow-origin"), undefined);
  } finally {
    await own.stop();
  }
});

test("--enable-grpc-gateway=false returns 404 under /v3/", async () => {
  const bare = await Harness.start({ enableGrpcGateway: false });
  try {
    for (const path of ["/v3/kv/range", "/v3"]) {
      assert.equal((await bare.post(path, "{}")).body, "404 page not found\n");
    }
  } finally {
    await bare.stop();
  }
});

test("close() lets an in-flight response finish and drops idle connections", async () => {
  const own = await Harness.start();
  let release = (): void => {};
  own.probe.read = () => new Promise((resolve) => (release = resolve));
  const idle = own.open("GET /version HTTP/1.1\r\nHost: a\r\n\r\n");
  await idle.until(/storage/);
  const busy = own.open("GET /livez HTTP/1.1\r\nHost: a\r\n\r\n");
  while (own.edges.client.connectionsCount < 2)
    await new Promise((resolve) => setImmediate(resolve));
  const never = (): { cancel(): void } => ({ cancel(): void {} });
  await new Promise((resolve) => setImmediate(resolve));
  const closed = own.edges.client.close(1000, never);
  await idle.closed;
  release();
  await busy.until(/ok\n$/);
  await busy.closed;
  await closed;
  await own.stop();
});

test("parseTarget() and cleanPath() follow Go", () => {
  assert.deepEqual(parseTarget("/a%2Fb?x=%20"), { path: "/a/b", query: "x=%20" });
  assert.deepEqual(parseTarget("http://h:1"), { path: "/", query: "" });
  assert.deepEqual(parseTarget("/a#b"), { path: "/a", query: "" });
  assert.equal(parseTarget("a"), null);
  assert.equal(parseTarget("/%"), null);
  for (const [path, cleaned] of [
    ["/", "/"],
    ["//", "/"],
    ["/a/", "/a/"],
    ["/a//b/", "/a/b/"],
    ["/../a", "/a"],
    ["/a/..", "/"],
    ["/a/.", "/a"],
  ]) {
    assert.equal(cleanPath(path!), cleaned, path);
  }
});

test("pathBytesOf() returns the bytes of the path that parseTarget() returns as a string", () => {
  for (const [target, bytes] of [
    ["/v2/%6beys/x?a=/v2/keys/y", "/v2/keys/x"],
    ["http://host/v2/keys/%C3%A9#x", "/v2/keys/\xc3\xa9"],
    ["/v2/keys/\xe9", "/v2/keys/\xc3\xa9"],
  ] as const) {
    assert.equal(pathBytesOf(target), bytes);
    assert.equal(Buffer.from(bytes, "latin1").toString("utf8"), parseTarget(target)!.path);
  }
  assert.equal(pathBytesOf("/v2/keys/%ff"), "/v2/keys/\xff");
});

test("a redirect preserves percent-encoding in the path", async () => {
  const response = await harness.request(harness.ports.client, "PUT", "/v2/keys//a%3Fb%23c?x=1");
  assert.equal(response.status, 307);
  assert.equal(headerOf(response, "location"), "/v2/keys/a%3Fb%23c?x=1");
});

test("NodeExchange reports a client disconnect, also to listeners added later", () => {
  const response = Object.assign(new EventEmitter(), { writableFinished: false });
  const exchange = new NodeExchange(
    { headers: {}, httpVersion: "1.0" } as IncomingMessage,
    response as unknown as ServerResponse,
    1,
  );
  const reported: string[] = [];
  exchange.onGone(() => reported.push("before"));
  exchange.onGone(() => reported.push("too"));
  response.emit("close");
  exchange.onGone(() => reported.push("after"));
  assert.deepEqual(reported, ["before", "too", "after"]);
});

test("a stalled disk fails the readiness checks, but no liveness check", async () => {
  harness.probe.stalled = true;
  for (const [target, status] of [
    ["/readyz", 503],
    ["/health", 503],
    ["/health?exclude=DISK_STALLED", 200],
    ["/health?serializable=true", 200],
    ["/livez", 200],
  ] as const) {
    const response = await harness.get(target);
    assert.equal(response.status, status, target);
  }
});
