/**
 * Runs the arm64 archive on an emulated Cortex-A72, as in a Raspberry Pi 4. That CPU has only the
 * ARMv8.0 instructions, so an addon that was built for a later revision fails with SIGILL.
 */

import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  freePorts,
  MemberProcess,
  OpensslCa,
  repositoryRoot,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { REGISTRY_ACCESS, run } from "./user-commands.ts";

const LIBRARIES = "/usr/aarch64-linux-gnu";
const EMULATOR = ["qemu-aarch64", "-cpu", "cortex-a72", "-L", LIBRARIES] as const;

/** Without binfmt_misc, the kernel cannot start the member's backup processes by itself. */
const EMULATED_FORK = `
const processes = require("node:child_process"), { fork } = processes;
const [execPath, ...execArgv] = [...${JSON.stringify(EMULATOR)}, process.execPath];
processes.fork = (path, args, options) => fork(path, args, { ...options, execPath, execArgv });`;

const skip =
  skipWithout("qemu-aarch64", "openssl", "tar") ||
  (!existsSync(join(LIBRARIES, "lib/libstdc++.so.6")) && "needs libstdc++6-arm64-cross");

test("the arm64 archive serves TLS, logs in, backs up and restarts on ARMv8.0", {
  skip,
}, async () => {
  using directory = TemporaryDirectory.create({ name: "arm64" });
  const { path } = directory;
  const release = ["scripts/release/main.mjs", "archive", "--arch=arm64", `--out=${path}`];
  const archive = run(process.execPath, release, repositoryRoot, REGISTRY_ACCESS).trim();
  run("tar", ["-xf", archive, "--strip-components=1"], path);
  writeFileSync(join(path, "fork.cjs"), EMULATED_FORK);

  const ca = new OpensslCa(path);
  const { cert, key } = ca.issue({
    name: "m1",
    commonName: "m1",
    alternativeNames: "IP:127.0.0.1",
  });
  const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  const argv = [
    ...EMULATOR,
    "-E",
    `NODE_OPTIONS=--require=${path}/fork.cjs`,
    `${path}/etcd`,
  ] as const;
  await using member = await MemberProcess.start({
    command: { label: "arm64", argv, isKvorum: true },
    furtherClientUrls: [url],
    flags: [
      `--cert-file=${cert}`,
      `--key-file=${key}`,
      `--backup-url=file://${path}/backups`,
      "--bcrypt-cost=4",
      // Loads koffi.
      "--socket-reuse-port",
    ],
  });

  const environment = {
    ETCDCTL_ENDPOINTS: url,
    ETCDCTL_CACERT: ca.cert,
    ETCDCTL_DIAL_TIMEOUT: "3m",
    ETCDCTL_COMMAND_TIMEOUT: "3m",
  };
  const native = (line: string) =>
    run(join(repositoryRoot, "bin/kvorum"), line.split(" "), path, environment);
  const emulated = (line: string) =>
    run(EMULATOR[0], [...EMULATOR.slice(1), ...line.split(" ")], path, environment);
  // Long enough for the native checksum.
  const value = "v".repeat(1000);
  native("etcdctl user add root:secret");
  native("etcdctl auth enable");
  assert.equal(emulated(`./etcdctl --user root:secret put key ${value}`), "OK\n");
  assert.throws(() => native("etcdctl --user root:wrong get key"), /authentication failed/);
  assert.match(native("backup now --user root:secret"), /^Archived/);

  await member.restart();
  assert.equal(native("etcdctl --user root:secret get key"), `key\n${value}\n`);
  await member.stop();
  emulated("./kvorum backup verify --from backups");
});
