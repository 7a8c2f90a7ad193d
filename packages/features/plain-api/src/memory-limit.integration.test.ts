import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { startWithApi } from "@kvorum/testkit/features";

const VALUE = "x".repeat(1_000_000);
const KEYS = 12;

test("under a memory limit, bursts succeed, and only stalled clients are evicted", async (t) => {
  t.mock.method(process, "constrainedMemory", () => 64 << 20);
  // Uploads wait 5 s for an eviction, which is too close to the default request timeout of 7 s.
  const { api, url } = await startWithApi(t, { flags: ["--election-timeout=30000"] });
  for (let i = 0; i < KEYS; i++) await api.put(`k${i}`, VALUE);

  const stall = (line: string, rest: string): void => {
    const socket = connect(Number(new URL(url).port), "127.0.0.1").on("error", () => {});
    t.after(() => socket.destroy());
    socket.pause().write(`${line} HTTP/1.1\r\nHost: localhost\r\n${rest}`);
  };
  for (let i = 0; i < 4; i++) stall("GET /api/v1/watch?prefix=k&after=1", "\r\n");
  stall("POST /v3/kv/put", `Content-Length: 9000000\r\n\r\n{"value":"${VALUE}`);

  const burst = (count: number, path: string, minBytes: number, init?: RequestInit) =>
    Array.from({ length: count }, async () => {
      const response = await fetch(url + path, init);
      assert.ok(response.ok, `${path}: ${response.status}`);
      assert.ok((await response.arrayBuffer()).byteLength >= minBytes, path);
    });
  const post = (body: object) => ({ method: "POST", body: JSON.stringify(body) });
  await Promise.all([
    ...burst(4, "/api/v1/range?prefix=k", 4 * VALUE.length),
    ...burst(12, "/api/v1/keys/k0", VALUE.length),
    ...burst(16, "/api/v1/changes?key=k0&after=1", VALUE.length),
    ...burst(24, "/v3/kv/range", VALUE.length, post({ key: btoa("k0") })),
    ...burst(6, "/api/v1/keys/other", 1, { method: "PUT", body: VALUE }),
    ...burst(6, "/v3/kv/put", 1, post({ key: btoa("other"), value: VALUE })),
  ]);

  const evictions = async (reason: string): Promise<number[]> => {
    const text = await (await fetch(`${url}/metrics`)).text();
    const pattern = new RegExp(`^kvorum_http_evictions_total.*"${reason}"\\} (\\d+)$`, "gm");
    return [...text.matchAll(pattern)].map(([, count]) => Number(count));
  };
  await until(async () => (await evictions("stalled")).every((count) => count > 0));
  assert.deepEqual(await evictions("ceiling"), [0, 0]);
});
