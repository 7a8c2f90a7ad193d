/** Checks that this release opens the data of every stored release without loss. */

import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { kvorumServer, repositoryRoot } from "@kvorum/testkit";
import { ROOT } from "./sample-data.ts";
import { storedContent } from "./stored-content.ts";
import {
  clientOf,
  MEMBER_NAME,
  prepareMember,
  RELEASES_FOLDER,
  runProgram,
  storedReleases,
  unpackData,
} from "./stored-release.ts";

const linesOf = (path: string): string[] => readFileSync(path, "utf8").trimEnd().split("\n");

test("at least one release fixture exists", () => {
  assert.ok(storedReleases().length > 0, RELEASES_FOLDER);
});

for (const release of storedReleases()) {
  const folder = join(RELEASES_FOLDER, release);
  for (const [kind, credentials] of [
    ["clean", null],
    ["crashed", ROOT],
  ] as const) {
    test(`a ${kind} data directory of ${release} opens with all its data`, async () => {
      const member = await prepareMember(kvorumServer()!);
      try {
        unpackData(join(folder, `${kind}.tar.gz`), member);
        await member.start();
        using client = clientOf(member, credentials);
        assert.deepEqual(await storedContent(client), linesOf(join(folder, `${kind}.jsonl`)));
      } finally {
        await member.dispose();
      }
    });
  }

  test(`a snapshot saved by ${release} restores with all its data`, async () => {
    const member = await prepareMember(kvorumServer()!);
    try {
      const snapshot = join(member.dataDirectory, "..", "snapshot.db");
      writeFileSync(snapshot, gunzipSync(readFileSync(join(folder, "snapshot.db.gz"))));
      rmSync(member.dataDirectory, { recursive: true });
      const { argv } = member;
      const valueOfFlag = (flag: string): string => argv[argv.indexOf(flag) + 1]!;
      runProgram(join(repositoryRoot, "bin/etcdutl"), [
        ...["snapshot", "restore", snapshot, "--data-dir", member.dataDirectory],
        ...["--name", MEMBER_NAME, "--initial-cluster-token", "kvorum-test"],
        ...["--initial-cluster", valueOfFlag("--initial-cluster")],
        ...["--initial-advertise-peer-urls", valueOfFlag("--initial-advertise-peer-urls")],
      ]);
      await member.start();
      using client = clientOf(member, ROOT);
      // A restore creates a new cluster, so the member entry differs.
      const isMember = (line: string): boolean => line.startsWith('{"member"');
      assert.deepEqual(
        (await storedContent(client)).filter((line) => !isMember(line)),
        linesOf(join(folder, "crashed.jsonl")).filter((line) => !isMember(line)),
      );
    } finally {
      await member.dispose();
    }
  });
}
