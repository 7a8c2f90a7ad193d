/**
 * Fails the system calls of each sequence that replaces a member's files. The process must stop and name
 * the error, or continue with the right files. The next attempt must succeed, with all data.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  type ClusterMember,
  clusterPrograms,
  HANG_LIMIT_MS,
  kvorumServer,
  repositoryRoot,
  skipWithout,
  until,
  withCluster,
} from "@kvorum/testkit";
import { put, readAll, restart, storeOf, walOf } from "./damage.ts";
import { failEachCall, type Inject } from "./file-faults.ts";

const skip = process.platform === "linux" ? skipWithout("gcc") : "needs Linux";
const server = kvorumServer()!;
const KVORUM = [process.execPath, join(repositoryRoot, "bin/kvorum")];
const IO_ERROR = /EIO|input\/output error|i\/o error/i;

/** Stops a member that ran with a fault. Returns false if the fault has made it exit. */
async function stop(member: ClusterMember): Promise<boolean> {
  const { code, signal } = await member.stop();
  member.command = server;
  if (signal === "SIGTERM") return true;
  assert.notEqual(code ?? 0, 0, `${signal}\n${member.output}`);
  assert.match(
    member.output.match(/"level":"(fatal|error)".*/g)?.join() ?? "",
    IO_ERROR,
    member.output,
  );
  return false;
}

function launch(member: ClusterMember, inject: Inject): void {
  member.command = { ...server, argv: inject(member.dataDirectory, server.argv) };
  member.launch();
}

/** Runs a subcommand of `kvorum`. Returns false if it reports the fault. */
function run(member: ClusterMember, args: readonly string[], inject?: Inject): boolean {
  const [program, ...rest] = inject?.(member.dataDirectory, KVORUM) ?? KVORUM;
  const { status, stderr } = spawnSync(program!, [...rest, ...args], {
    encoding: "utf8",
    timeout: HANG_LIMIT_MS,
  });
  if (status === 0) return true;
  assert.ok(inject !== undefined && status !== null, `status ${status}: ${stderr}`);
  assert.match(stderr, IO_ERROR);
  // The error must be handled. The `lmdb` package prints a failed commit before it reports it.
  assert.doesNotMatch(stderr, /^ +at (?!.*lmdb\/write\.js)|^Node\.js v/m);
  return false;
}

interface Sequence {
  readonly programs?: Parameters<typeof clusterPrograms>[0];
  readonly essential: readonly RegExp[];
  /** Runs once, before the members are killed. */
  prepare?(member: ClusterMember): void;
  /** Adds the keys that it has written to `keys`. */
  act(member: ClusterMember, inject: Inject, keys: string[]): void | Promise<void>;
}

/** Runs a sequence on fresh copies of a killed member's data. The member must then serve on its own. */
function onKilledMember(
  t: TestContext,
  { programs = ["kvorum"], essential, prepare, act }: Sequence,
) {
  return withCluster({ programs: clusterPrograms(programs) }, async ({ members }) => {
    const member = members[0]!;
    const original = join(member.dataDirectory, "../original");
    await put(member, "key", "");
    prepare?.(member);
    await Promise.all(members.map((one) => one.kill()));
    cpSync(member.dataDirectory, original, { recursive: true });
    await failEachCall(t, essential, async (inject) => {
      await member.kill();
      rmSync(member.dataDirectory, { recursive: true, force: true });
      cpSync(original, member.dataDirectory, { recursive: true });
      const keys = ["key"];
      await act(member, inject, keys);
      await restart(member);
      const stored = await readAll(member);
      assert.deepEqual(
        keys.filter((key) => !stored.has(key)),
        [],
      );
      await put(member, "after", "");
    });
  });
}

/** Starts the member and writes `count` values. Only its exit may prevent that. */
const serveWrites =
  (count: number, value: string): Sequence["act"] =>
  async (member, inject, keys) => {
    launch(member, inject);
    try {
      await member.serving();
      for (let i = 0; i < count; i++) {
        await put(member, `key${i}`, value);
        keys.push(`key${i}`);
      }
    } catch (error) {
      await until(() => member.pid === null, { what: `the exit after ${error}` });
    }
    await stop(member);
  };

/** Runs a command that creates the data directory. If it fails before the result is in place, retries it. */
function create(member: ClusterMember, args: readonly string[], inject: Inject): void {
  rmSync(member.dataDirectory, { recursive: true });
  if (!run(member, args, inject) && !existsSync(walOf(member))) run(member, args);
}

test("a new member creates its WAL, installs and saves snapshots, and defragments", {
  skip,
}, (t) => {
  const flags = [
    "--snapshot-count=3",
    "--snapshot-catchup-entries=1",
    "--strict-reconfig-check=false",
    "--heartbeat-interval=20",
  ];
  return withCluster(
    { programs: clusterPrograms(["kvorum", "kvorum"]), flags },
    async (cluster) => {
      const leader = await cluster.leader();
      for (let i = 0; i < 10; i++) await put(leader, "key", "");
      await until(() => leader.output.includes("saved snapshot"));
      const essential = [/^rename .*\.snap\.mdb-lock$/, /^rename .*\.tmp-lock$/];
      await failEachCall(t, essential, async (inject) => {
        // The data directory is not known until the member has been added, so its first run does nothing.
        const member = await cluster.addMember({ ...server, argv: ["true"] });
        await member.exited;
        const replicate = async (step: string) => {
          const value = `${member.name} ${step}`;
          // The write fails if the fault stops a member that has become the leader.
          await until(() => put(leader, "key", value).then(Boolean, () => false));
          await until(
            async () =>
              member.pid === null ||
              (await readAll(member).catch(() => null))?.get("key") === value,
          );
          return value;
        };
        try {
          launch(member, inject);
          await replicate("installed");
          // The call fails if the fault hits it, or has already stopped the member.
          await member
            .control()
            .then((client) => client.invoke("Maintenance/Defragment", {}))
            .catch(() => {});
          const value = await replicate("defragmented");
          if (await stop(member))
            assert.ok(readFileSync(storeOf(member)).includes(value), member.output);
          member.launch();
          await replicate("restarted");
          assert.notEqual(member.pid, null, member.output);
        } finally {
          await member.kill();
          await cluster.removeMember(member);
          rmSync(member.dataDirectory, { recursive: true });
        }
      });
    },
  );
});

test("a member rewrites its last WAL segment, and starts another", { skip }, (t) =>
  onKilledMember(t, { essential: [/^rename .*wal/], act: serveWrites(5, "x".repeat(1_200_000)) }),
);

test("a member imports the data of Go etcd", { skip: skip || skipWithout("etcd") }, (t) =>
  onKilledMember(t, { programs: ["go"], essential: [/^rename .*\/db$/], act: serveWrites(1, "") }),
);

test("kvorum recover", { skip }, (t) =>
  onKilledMember(t, {
    programs: ["kvorum", "kvorum"],
    essential: [/^rename .*wal/],
    act(member, inject) {
      const args = ["recover", "--apply", "--data-dir", member.dataDirectory];
      if (!run(member, args, inject)) run(member, args);
    },
  }),
);

test("kvorum repair", { skip }, (t) =>
  onKilledMember(t, {
    essential: [/^rename .*\/member$/],
    act(member, inject) {
      const original = join(member.dataDirectory, "../original");
      rmSync(join(original, "member/snap/kvorum.mdb"), { force: true });
      create(
        member,
        ["repair", "--apply", "--data-dir", original, "--out", member.dataDirectory],
        inject,
      );
    },
  }),
);

test("etcdutl defrag", { skip }, (t) =>
  onKilledMember(t, {
    essential: [/^rename /],
    act: (member, inject) =>
      void run(member, ["etcdutl", "defrag", "--data-dir", member.dataDirectory], inject),
  }),
);

test("etcdutl snapshot restore", { skip }, (t) => {
  const snapshotOf = (member: ClusterMember) => join(member.dataDirectory, "../snapshot.db");
  return onKilledMember(t, {
    essential: [/^rename /],
    prepare: (member) =>
      run(member, [
        "etcdctl",
        "--endpoints",
        member.clientUrl,
        "--dial-timeout=1m",
        "snapshot",
        "save",
        snapshotOf(member),
      ]),
    act(member, inject) {
      const { dataDirectory, peerUrl } = member;
      const cluster = [
        "--name=m1",
        `--initial-cluster=m1=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
      ];
      create(
        member,
        [
          "etcdutl",
          "snapshot",
          "restore",
          snapshotOf(member),
          "--data-dir",
          dataDirectory,
          ...cluster,
        ],
        inject,
      );
    },
  });
});
