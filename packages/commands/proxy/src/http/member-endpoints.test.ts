import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock } from "@kvorum/http2";
import { Logger } from "@kvorum/telemetry";
import { MemberEndpoints } from "./member-endpoints.ts";

class RequestError extends Error {}
const isRequestError = (error: unknown) => error instanceof RequestError;

test("MemberEndpoints continues if the addresses cannot be stored", async () => {
  const lines: string[] = [];
  const sink = { write: (line: string) => void lines.push(line), flush: () => {}, close: () => {} };
  const log = Logger.create({ level: "warn", format: "json", sinks: [sink], clock: systemClock });
  const member = {
    ID: 1n,
    name: "a",
    isLearner: false,
    peerURLs: ["http://127.0.0.1:2"],
    clientURLs: ["http://127.0.0.1:1"],
  };
  const endpoints = new MemberEndpoints({
    log,
    isRequestError,
    refreshIntervalMs: 30_000,
    failureWaitMs: 5000,
    peerUrls: ["http://127.0.0.1:3"],
    requests: { members: async () => ({ members: [member] }) },
    remember: () => {
      throw new Error("ENOSPC: no space left on device, write");
    },
  });
  try {
    await endpoints.start();
    assert.deepEqual(endpoints.available(), ["http://127.0.0.1:1"]);
    assert.equal(lines.length, 1);
    assert.match(lines[0]!, /"warn".*could not store the members' addresses.*ENOSPC/);
  } finally {
    endpoints.stop();
  }
});

test("MemberEndpoints logs why no peer returned the member list", async () => {
  let warnings = "";
  const sink = {
    write: (line: string): void => {
      warnings += line;
    },
    flush() {},
    close() {},
  };
  const log = Logger.create({ level: "warn", format: "json", sinks: [sink], clock: systemClock });
  const endpoints = new MemberEndpoints({
    log,
    isRequestError,
    refreshIntervalMs: 30_000,
    failureWaitMs: 5000,
    remember() {},
    peerUrls: ["http://a:1", "http://b:1"],
    requests: {
      members: ([url]) => Promise.reject(new RequestError(`no way to ${url}`)),
    },
  });
  try {
    await endpoints.start();
    assert.match(
      warnings,
      /could not get.*"error":"http:\/\/a:1: no way to.*; http:\/\/b:1: no way to/,
    );
  } finally {
    endpoints.stop();
  }
});

test("MemberEndpoints orders learners after voters", async () => {
  const members = Array.from({ length: 40 }, (_, i) => {
    const isLearner = i % 2 === 0;
    return {
      isLearner,
      peerURLs: [],
      clientURLs: [`http://${isLearner ? "learner" : "voter"}:${i}`],
    };
  });
  const endpoints = new MemberEndpoints({
    log: Logger.create({ level: "fatal", format: "json", sinks: [], clock: systemClock }),
    isRequestError,
    refreshIntervalMs: 30_000,
    failureWaitMs: 5000,
    remember() {},
    peerUrls: ["http://a:1"],
    requests: { members: async () => ({ members }) },
  });
  await endpoints.start();
  endpoints.stop();
  assert.deepEqual(
    endpoints.available().map((url) => new URL(url).hostname),
    [...Array(20).fill("voter"), ...Array(20).fill("learner")],
  );
});
