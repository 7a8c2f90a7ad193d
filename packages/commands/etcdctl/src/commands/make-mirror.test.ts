import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToText } from "@kvorum/base";
import { mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import { runWords } from "../testing/run-words.ts";
import { ScriptedMember } from "../testing/scripted-member.ts";
import { destinationPrefix, transactionsOf } from "./make-mirror.ts";

test("make-mirror uses the source prefix unless --dest-prefix or --no-dest-prefix is set", () => {
  const prefixOf = (given: { prefix?: string; "dest-prefix"?: string }, hasNone = false) =>
    bytesToText(
      destinationPrefix({
        string: (name) => (given as { [name: string]: string })[name] ?? "",
        bool: () => hasNone,
      }),
    );
  assert.equal(prefixOf({ prefix: "app/" }), "app/");
  assert.equal(prefixOf({ prefix: "app/", "dest-prefix": "copy/" }), "copy/");
  assert.equal(prefixOf({ prefix: "app/" }, true), "");
});

test("an unreachable destination is reported at startup", async () => {
  const kvs = [{ key: Uint8Array.of(97), value: Uint8Array.of(98) }];
  await using source = await ScriptedMember.start({
    "/etcdserverpb.KV/Range": (call) => call.respond(pb.encodeRangeResponse({ kvs })),
  });
  const { exit, stderr } = await runWords([
    "make-mirror",
    "unix:///nowhere/etcd.sock",
    `--endpoints=${source.endpoint}`,
    "--dial-timeout=1s",
  ]);
  assert.equal(exit, 2);
  assert.match(stderr, /^Error: context deadline exceeded: no server reached .*nowhere/);
});

test("a revision is mirrored in one transaction, unless it exceeds a limit other than 0", () => {
  const events = [2, 2, 2, 3].map((modRevision) =>
    mvccpb.decodeEvent(mvccpb.encodeEvent({ kv: { modRevision } })),
  );
  const sizes = (maxOps: number) => transactionsOf(events, maxOps).map(({ length }) => length);
  assert.deepEqual([0, 1, 2, 3].map(sizes), [
    [3, 1],
    [1, 1, 1, 1],
    [2, 1, 1],
    [3, 1],
  ]);
});
