/**
 * A new member creates its WAL, installs a snapshot, saves one, and defragments its store. Each system
 * call of these file replacements fails in turn. The member must stop, or continue with the right files.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { clusterPrograms, skipWithout, until, withCluster } from "@kvorum/testkit";
import { put, readAll, storeOf } from "./damage.ts";

const flags = [
  "--snapshot-count=3",
  "--snapshot-catchup-entries=1",
  "--strict-reconfig-check=false",
  "--heartbeat-interval=20",
];

for (const call of ["rename", "fsync", "fdatasync"]) {
  test(`a member loses nothing if any ${call} fails`, { skip: skipWithout("strace") }, (t) =>
    withCluster({ programs: clusterPrograms(["kvorum", "kvorum"]), flags }, async (cluster) => {
      const leader = await cluster.leader();
      for (let i = 0; i < 10; i++) await put(leader, "key", "");
      await until(() => leader.output.includes("saved snapshot"));
      for (let nth = 1; ; nth++) {
        const trace = `${leader.dataDirectory}.trace${nth}`;
        const strace =
          `-D -f --seccomp-bpf -y -e trace=/^${call} -e inject=/^${call}:error=EIO:when=${nth} -o`.split(
            " ",
          );
        const member = await cluster.addMember({
          ...leader.command,
          argv: ["strace", ...strace, trace, ...leader.command.argv],
        });
        const replicate = async (value: string) => {
          // The write fails if the fault stops a member that has become the leader.
          await until(() => put(leader, "key", value).then(Boolean, () => false));
          await until(
            async () =>
              member.pid === null ||
              (await readAll(member).catch(() => null))?.get("key") === value,
          );
        };
        await replicate("installed");
        // The call fails if the fault hits it, or has already stopped the member.
        await member
          .control()
          .then((client) => client.invoke("Maintenance/Defragment", {}))
          .catch(() => {});
        await replicate(`defragmented ${nth}`);
        const { code } = await member.stop();
        const { output } = member;
        const fault = /^.*INJECTED.*$/m.exec(readFileSync(trace, "utf8"))?.[0];
        if (code === null)
          assert.ok(readFileSync(storeOf(member)).includes(`defragmented ${nth}`), fault);
        else assert.match(output, /"fatal".*(EIO|Input\/output)/, fault);
        if (fault === undefined) {
          assert.match(output, /applied snapshot.*finished defragmenting/s);
          t.diagnostic(`${nth - 1} faults`);
          return;
        }
        member.command = leader.command;
        member.launch();
        await replicate("restarted");
        assert.notEqual(member.pid, null, fault);
        await member.kill();
        await cluster.removeMember(member);
      }
    }),
  );
}
