import assert from "node:assert/strict";
import { test } from "node:test";
import { kvorumServer, MemberProcess, referenceServer } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { connect, TIMEOUTS, times } from "../../testing/doctor.ts";

for (const [label, command, flags, hasHistory] of [
  ["Kvorum", kvorumServer(), [], true],
  ["Kvorum without --enable-diagnosis", kvorumServer(), ["--enable-diagnosis=false"], false],
  ["Go etcd", referenceServer(), [], false],
] as const) {
  test(`usage against ${label}`, { skip: command === null && "not on PATH: etcd" }, async (t) => {
    const member = await MemberProcess.start({ command: command!, flags });
    t.after(() => member.dispose());
    const etcd = connect(t, member.clientUrl);
    const usage = (...words: string[]) =>
      runKvorum(["usage", "--endpoints", member.clientUrl, ...TIMEOUTS, ...words]);
    assert.match((await usage()).stdout, /^0 keys use 0 B/);

    await times(300, (i) => etcd.put(`/registry/pods/${i}`, "x".repeat(100)));
    await times(600, () => etcd.put("/registry/leases/leader", "x".repeat(1000)));
    await etcd.put("/registry/big", "x".repeat(50_000));
    await etcd.put(Uint8Array.of(0xff, 0x1b), "x".repeat(2000));
    await etcd.put("deleted/a", "x".repeat(5000));
    await etcd.delete("deleted/a");

    const report = JSON.parse((await usage("-w", "json", "--top=2")).stdout);
    const kilobytes = (bytes: number | null) => bytes && Math.round(bytes / 1000);
    assert.deepEqual([report.total.keys, kilobytes(report.total.liveBytes)], [303, 92]);
    assert.deepEqual(
      report.prefixes.map((row: Record<string, number>) => [
        row["prefix"],
        row["keys"],
        kilobytes(row["historyBytes"]!),
      ]),
      hasHistory
        ? [
            ["/registry/leases/", 1, 621],
            ["/registry/", 1, 0],
          ]
        : [
            ["/registry/", 1, null],
            ["/registry/pods/", 300, null],
          ],
    );
    assert.deepEqual(
      [report.largestKeys[0].key, report.largestKeys[1].keyBase64],
      ["/registry/big", "/xs="],
    );
    assert.deepEqual(
      [report.mostWrittenKeys[0].key, report.mostWrittenKeys[0].writes],
      ["/registry/leases/leader", 600],
    );
    const { stdout } = await usage("--depth=1");
    assert.match(stdout, /^\/registry\/ +302 +90 kB/m);
    assert.match(stdout, /^\\xff\\x1b +2\.0 kB/m);
    assert.equal(/^deleted\/ +0 +0 B +5\.0 kB/m.test(stdout), hasHistory);
    assert.equal((await usage("--top=0")).exit, 128);
  });
}
