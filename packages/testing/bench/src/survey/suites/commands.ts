/** The commands. Their CPU time includes their startup, and that of a measured member. */

import assert from "node:assert/strict";
import { copyFileSync, readFileSync, rmSync } from "node:fs";
import { until } from "@kvorum/testkit";
import { kv } from "@kvorum/transport";
import { awaitMarkers } from "../http-client.ts";
import { bytes, keyOf, repeat, VALUE } from "../loops.ts";
import { GO_COMMANDS, type RunOptions } from "../side.ts";
import type { Suite } from "../suite.ts";

const TIMEOUT = "--command-timeout=60s";

/** Both sides' commands call a Go member, whose CPU time does not count. */
const etcdctl: Suite = {
  name: "etcdctl",
  isAlwaysCold: true,
  needs: ["etcd-3.7", GO_COMMANDS.etcdctl],
  async start(side) {
    const { grpc, endpoint } = await side.startGoMember();
    const mirror = await side.startGoMember(["--unsafe-no-fsync"]);
    const ctl = (args: string[], leastBytes = 0) =>
      side.run("etcdctl", [endpoint, TIMEOUT, ...args], { leastBytes });
    await ctl(["put", "warm", "up"]);
    return async (t) => {
      const prefix = `${t.label}/`;
      const size = t.size(5120);
      const first = (await grpc.revision()) + 1;
      await grpc.fill(prefix, size);
      const units = t.fixed(10);
      await t.time("etcdctl get, 1 key", { size, units }, () =>
        repeat(units, 1, () => ctl(["get", keyOf(prefix, 0)], 256)),
      );
      await t.time("etcdctl put", { size, units }, () =>
        repeat(units, 1, () => ctl(["put", "key", "value"])),
      );
      for (const format of ["simple", "json", "fields", "protobuf"])
        await t.time(`etcdctl get -w ${format}`, { size }, () =>
          ctl(["get", "--prefix", prefix, "-w", format], size * 256),
        );
      await t.time("etcdctl get --keys-only", { size }, () =>
        ctl(["get", "--prefix", prefix, "--keys-only"], size * 8),
      );
      for (const [format, marker] of Object.entries({ simple: "PUT\n", json: '"mod_revision"' })) {
        const args = [endpoint, "watch", "--prefix", prefix, `--rev=${first}`, "-w", format];
        await t.time(`etcdctl watch -w ${format}`, { size }, () =>
          side.runUntil("etcdctl", args, (output) => awaitMarkers(output, marker, size)),
        );
      }
      const mirrored = t.size(512);
      await grpc.fill(`m/${prefix}`, mirrored);
      await t.time("etcdctl make-mirror", { size: mirrored }, () =>
        side.runUntil(
          "etcdctl",
          [endpoint, "make-mirror", `--prefix=m/${prefix}`, mirror.member.endpoint],
          () =>
            until(async () => (await mirror.grpc.count(`m/${prefix}`)) === mirrored, {
              intervalMs: 50,
            }),
        ),
      );
    };
  },
};

/** Each side saves a snapshot of its member, and works on that file. */
const snapshots: Suite = {
  name: "snapshots",
  isAlwaysCold: true,
  needs: Object.values(GO_COMMANDS),
  async start(side) {
    const { grpc, endpoint } = await side.serve();
    const [file, dataDirectory] = [side.path("snapshot.db"), side.path("restored")];
    return async (t) => {
      const size = t.size(20_480);
      const stored = await grpc.count("key/");
      await t.prepare(() => grpc.fill("key/", size - stored, VALUE, stored));
      const utl = (name: string, argument: readonly string[]) =>
        t.time(`etcdutl ${name}`, { size }, () =>
          side.run("etcdutl", [...name.split(" "), ...argument]),
        );
      await t.time("etcdctl snapshot save", { size }, () =>
        side.run("etcdctl", [endpoint, TIMEOUT, "snapshot", "save", file]),
      );
      await utl("snapshot status", [file]);
      await utl("snapshot restore", [file, `--data-dir=${dataDirectory}`]);
      await utl("defrag", [`--data-dir=${dataDirectory}`]);
      await utl("hashkv", [file]);
      await t.time("first start after a restore", { size }, async () => {
        const restored = await side.start([], { dataDirectory });
        assert.equal(await restored.grpc.count("key/"), size);
        side.addUsageOf(restored.member.pid!);
        await restored.member.kill();
      });
      rmSync(dataDirectory, { recursive: true });
    };
  },
};

const keyFiles: Suite = {
  name: "key files",
  isAlwaysCold: true,
  hasNoPeer: true,
  async start(side) {
    const { grpc, endpoint } = await side.serve();
    const kvorum = (args: string[], options?: RunOptions) =>
      side.run("kvorum", [...args, endpoint], options);
    return async (t) => {
      const prefix = `${t.label}/`;
      const size = t.size(3072);
      await t.prepare(() => grpc.fill(prefix, size));
      const filled = await grpc.revision();
      await t.time("kvorum ls", { size }, () => kvorum(["ls", prefix], { leastBytes: size * 8 }));
      for (const format of ["yaml", "json"]) {
        const [file, copy] = [side.path(`keys.${format}`), `${format}-${prefix}`];
        await t.time(`kvorum export, ${format}`, { size }, async () =>
          copyFileSync(
            await kvorum([
              "export",
              prefix,
              "--strip-prefix",
              ...(format === "json" ? ["-w", "json"] : []),
            ]),
            file,
          ),
        );
        await t.time(`kvorum import --apply, ${format}`, { size }, () =>
          kvorum(["import", file, "--prefix", copy, "--apply"]),
        );
        assert.equal(await grpc.count(copy), size);
        await t.time(`kvorum import --check, ${format}`, { size }, () =>
          kvorum(["import", file, "--prefix", copy, "--prune", "--check"]),
        );
      }
      await t.prepare(() => grpc.fill(prefix, size, bytes("wrong")));
      const changes = t.size(1000);
      await t.time("kvorum history --prefix", { size: changes }, () =>
        kvorum(["history", prefix, "--prefix", `--limit=${changes}`], { leastBytes: changes * 8 }),
      );
      await t.time("kvorum revert --apply", { size }, () =>
        kvorum(["revert", prefix, "--prefix", `--revision=${filled}`, "--apply"]),
      );
      await t.time("kvorum usage", { size }, () => kvorum(["usage"]));
      await t.time("kvorum doctor", { size }, () => kvorum(["doctor"], { statuses: [0, 1, 2] }));
    };
  },
};

const backups: Suite = {
  name: "backups",
  isAlwaysCold: true,
  hasNoPeer: true,
  start: async (side) => async (t) => {
    const [size, writes] = [t.size(10_240), t.size(5000)];
    const archive = `file://${side.path(`archive-${t.label}`)}`;
    const backup = (...args: string[]) =>
      side.run("kvorum", ["backup", ...args, `--from=${archive}`]);
    const { grpc, member, endpoint } = await side.serve([
      `--backup-url=${archive}`,
      "--backup-segment-interval=1s",
    ]);
    await t.prepare(() => grpc.fill("key/", size));
    await t.time("kvorum backup now", { size }, () =>
      side.run("kvorum", ["backup", "now", endpoint]),
    );
    await t.time("kvorum backup restore, a snapshot", { size }, () =>
      backup("restore", `--data-dir=${side.path(`first-${t.label}`)}`),
    );
    await repeat(writes, 200, (i) =>
      grpc.send(kv.put, { key: bytes(keyOf("key/", i)), value: VALUE }),
    );
    const last = await grpc.revision();
    await t.prepare(() =>
      until(async () => readFileSync(await backup("list"), "utf8").includes(String(last)), {
        intervalMs: 700,
      }),
    );
    await t.time("kvorum backup restore, with a log", { size: writes }, () =>
      backup("restore", `--revision=${last}`, `--data-dir=${side.path(`second-${t.label}`)}`),
    );
    await t.time("kvorum backup verify", { size: writes }, () => backup("verify"));
    await t.time("kvorum backup undelete --apply", { size }, () =>
      backup(
        "undelete",
        "--prefix=key/",
        "--to-prefix=back/",
        `--revision=${last}`,
        "--apply",
        endpoint,
      ),
    );
    await member.kill();
  },
};

export const commandSuites: readonly Suite[] = [etcdctl, snapshots, keyFiles, backups];
