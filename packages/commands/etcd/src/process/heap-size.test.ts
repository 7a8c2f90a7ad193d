import assert from "node:assert/strict";
import { test } from "node:test";
import { cgroupMemoryLimit } from "@kvorum/server";
import { missingHeapFlags } from "./heap-size.ts";

const MIB = 2 ** 20;
const LAUNCHER = ["--max-semi-space-size=64"];
const NONE = { old: [], young: [] };

const limitOf = (files: Record<string, string>): number =>
  cgroupMemoryLimit((path) => files[path] ?? null);

test("cgroupMemoryLimit() returns the smallest cgroup v2 limit of all ancestors", () => {
  const files = {
    "/proc/self/cgroup": "0::/a.slice/etcd.service\n",
    "/sys/fs/cgroup/a.slice/etcd.service/memory.max": "max\n",
    "/sys/fs/cgroup/a.slice/memory.max": "2000\n",
  };
  assert.equal(limitOf(files), 2000);
  assert.equal(
    limitOf({ ...files, "/sys/fs/cgroup/a.slice/etcd.service/memory.high": "900" }),
    900,
  );
});

test("cgroupMemoryLimit() finds a cgroup v1 limit that is mounted at the root", () => {
  const files = {
    "/proc/self/cgroup": "5:cpu:/other\n4:blkio,memory:/docker/1f\n0::/\n",
    "/sys/fs/cgroup/memory/memory.limit_in_bytes": "3000\n",
    "/sys/fs/cgroup/memory/other/memory.limit_in_bytes": "10\n",
  };
  assert.equal(limitOf(files), 3000);
});

test("cgroupMemoryLimit() returns Infinity without a limit or without /proc", () => {
  assert.equal(limitOf({}), Number.POSITIVE_INFINITY);
  assert.equal(limitOf({ "/proc/self/cgroup": "0::/../x\n" }), Number.POSITIVE_INFINITY);
});

test("missingHeapFlags() sizes both generations for a memory limit", () => {
  assert.deepEqual(missingHeapFlags(512 * MIB, LAUNCHER), {
    old: ["--max-old-space-size=320"],
    young: ["--max-semi-space-size=16"],
  });
  assert.deepEqual(missingHeapFlags(16_384 * MIB, LAUNCHER), {
    old: ["--max-old-space-size=10240"],
    young: [],
  });
  assert.deepEqual(missingHeapFlags(Number.POSITIVE_INFINITY, LAUNCHER), NONE);
});

test("missingHeapFlags() keeps a heap size that the operator has set", () => {
  for (const flag of ["--max_old_space_size=4096", "--max-old-space-size-percentage=80"]) {
    assert.deepEqual(missingHeapFlags(512 * MIB, [flag, ...LAUNCHER]), NONE);
  }
  assert.deepEqual(missingHeapFlags(512 * MIB, ["--max-old-space-size=64", ...LAUNCHER]), {
    old: [],
    young: ["--max-semi-space-size=4"],
  });
});

test("missingHeapFlags() reports nothing once its flags are applied, so there is no exec loop", () => {
  for (let limitBytes = MIB; limitBytes < 2 ** 38; limitBytes *= 1.7) {
    const { old, young } = missingHeapFlags(limitBytes, LAUNCHER);
    assert.deepEqual(missingHeapFlags(limitBytes, [...old, ...LAUNCHER, ...young]), NONE);
  }
});
