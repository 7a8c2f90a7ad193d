import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { kvorumServer, TemporaryDirectory, withCluster } from "@kvorum/testkit";
import { doctor } from "../../testing/doctor.ts";

test("doctor reports different settings, but not paths or explicit defaults", async () => {
  using directory = TemporaryDirectory.create({ name: "settings" });
  await withCluster({ programs: [kvorumServer()!, kvorumServer()!] }, async ({ members }) => {
    const extra = [
      ["--audit-mode=strict", "--bcrypt-cost=5", `--backup-url=file://${directory.path}/backups`],
      ["--auth-token-ttl=300", "--bcrypt-cost=6"],
    ];
    await Promise.all(members.map((member) => member.kill()));
    for (const [index, member] of members.entries()) {
      const audit = `--audit-log-path=${directory.path}/${index}.log`;
      member.flags = [...member.flags, audit, ...extra[index]!];
    }
    for (const member of members) member.launch();
    for (const { clientUrl } of members) {
      await until(() =>
        fetch(`${clientUrl}/health`).then(
          ({ ok }) => ok,
          () => false,
        ),
      );
    }
    const { findings } = await doctor(members.map(({ clientUrl }) => clientUrl).join());
    const found = findings.filter(({ check }) => check === "settings");
    assert.deepEqual(
      found.map(({ summary }) => summary),
      ["--bcrypt-cost differs between the members", "--backup-url differs between the members"],
    );
    assert.match(found[1]!.evidence, /^It is a directory on \S+; not set on \S+\.$/);
  });
});
