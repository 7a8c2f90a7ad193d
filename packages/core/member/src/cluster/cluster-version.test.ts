import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { MemoryBackend } from "@kvorum/storage";
import { Members } from "@kvorum/store";
import { Logger } from "@kvorum/telemetry";
import { ClusterVersion, OutdatedRelease } from "./cluster-version.ts";

function started(release: string, stored: string | null) {
  const backend = new MemoryBackend();
  const members = new Members({ backend });
  if (stored !== null) members.setClusterVersion(stored);
  const lines: string[] = [];
  const failures: Error[] = [];
  const version = new ClusterVersion({
    id: 1n,
    clusterId: 2n,
    serverVersion: release,
    members,
    backend,
    logger: Logger.create({
      level: "info",
      format: "json",
      sinks: [{ write: (line) => lines.push(line), flush: () => {}, close: () => {} }],
      clock: { monotonicMs: () => 0, wallMs: () => 0 },
    }),
    written: () => {},
    failed: (error) => failures.push(error),
  });
  return { version, members, backend, lines, failures };
}

test("ClusterVersion allows startup on data from the same or an older release", () => {
  for (const stored of [null, "3.0.0", "3.6.0"]) {
    const { version, lines, failures } = started("3.6.4", stored);
    assert.equal(version.admitsStart(), true);
    assert.deepEqual([lines, failures], [[], []]);
  }
});

test("ClusterVersion recovers from an implausible stored cluster version", () => {
  for (const [followed, known] of [
    ["3.7.0", "3.7.0"],
    ["nonsense", null],
    [null, null],
  ] as const) {
    const { version, members, backend, lines, failures } = started("3.7.1", "9.9.9");
    if (followed !== null)
      backend.put("meta", utf8ToBytes("storageVersion"), utf8ToBytes(followed));
    members.reload(backend);
    assert.equal(version.admitsStart(), true);
    assert.equal(members.clusterVersion, known);
    assert.deepEqual([lines.length, failures], [1, []]);
    assert.match(lines[0]!, /"cluster-version":"9.9.9"/);
  }
});

test("ClusterVersion refuses to start if the cluster version is newer than the local release", () => {
  const { version, lines, failures } = started("3.6.4", "3.7.0");
  assert.equal(version.admitsStart(), false);
  assert.equal(failures.length, 1);
  assert.ok(failures[0] instanceof OutdatedRelease);
  const { level, msg, ...fields } = JSON.parse(lines[0]!) as { [name: string]: string };
  const text = "invalid downgrade; server version is lower than determined cluster version";
  assert.deepEqual([level, msg, failures[0].message], ["error", text, text]);
  assert.equal(fields["current-server-version"], "3.6.4");
  assert.equal(fields["determined-cluster-version"], "3.7");
});

test("ClusterVersion fails the member when the cluster version rises above its release", () => {
  const { version, members, failures } = started("3.6.4", "3.6.0");
  version.follow();
  assert.equal(failures.length, 0);
  members.setClusterVersion("3.7.0");
  version.follow();
  assert.equal(failures.length, 1);
});
