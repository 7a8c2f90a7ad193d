import assert from "node:assert/strict";
import { test } from "node:test";
import { parseEndpoint } from "./endpoint.ts";
import { mergeEndpoints } from "./endpoint-sync.ts";

const voter = (...clientURLs: string[]) => ({ isLearner: false, clientURLs });
const merged = (configured: string, ...members: ReturnType<typeof voter>[]) =>
  mergeEndpoints([parseEndpoint(configured)], members);

test("adds each voting member once, and keeps the configured endpoint", () => {
  const learner = { isLearner: true, clientURLs: ["http://c:1"] };
  const members = [voter("http://a:1"), voter("http://b:1", "bad url"), learner, voter()];
  assert.deepEqual(merged("a:1", ...members), ["a:1", "http://b:1"]);
});

test("never adds a plaintext URL to a client that uses TLS", () => {
  const member = voter("http://b:1", "https://b:2");
  assert.deepEqual(merged("https://a:1", member), ["https://a:1", "https://b:2"]);
});

test("adds loopback URLs only if the cluster is on this host", () => {
  const member = voter("http://localhost:1", "http://0.0.0.0:2", "http://[::1]:3", "unix://s");
  assert.deepEqual(merged("a:1", member), ["a:1"]);
  assert.equal(merged("127.0.0.1:9", member).length, 5);
});
