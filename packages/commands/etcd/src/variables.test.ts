/** Tests `ETCD_*` variables that other software may have set, with the real extensions. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { extensions } from "@kvorum/features";
import { decideStart } from "@kvorum/server-core";

function start(environment: Record<string, string>, ...flags: readonly string[]) {
  let log = "";
  const time = new FakeTime();
  const { action } = decideStart({
    argv: ["etcd", ...flags],
    environment,
    extensions,
    platform: { operatingSystem: "linux", goArchitecture: "amd64", nodeVersion: process.version },
    clock: time,
    timers: time,
    readFile: () => new Uint8Array(0),
    writeStdout: () => {},
    writeStderr: () => {},
    defaultHost: () => null,
    sink: { write: (text) => void (log += text), flush: () => {}, close: () => {} },
  });
  return { action, log };
}

test("no variable of a disabled feature prevents startup", () => {
  const flags = extensions.flatMap((extension) => Object.keys(extension.flags));
  // Any value of the first three flags enables the feature. The last feature is on by default.
  const switches = ["join", "backup-url", "listen-dns-urls", "enable-revision-times"];
  for (const flag of flags.filter((name) => !switches.includes(name))) {
    const name = `ETCD_${flag.toUpperCase().replaceAll("-", "_")}`;
    const off = flag === "enable-plain-api" ? [] : ["--enable-plain-api=false"];
    const remote = ["listen", "advertise"].map((kind) => `--${kind}-client-urls=http://0.0.0.0:1`);
    const { action, log } = start({ [name]: "5" }, ...off, ...remote);
    assert.equal(action, "start", `${name}: ${log.split("\n").at(-2)}`);
  }
  assert.match(
    start({ ETCD_BACKUP_RETENTION: "5" }).log,
    /disabled feature.*ETCD_BACKUP_RETENTION/,
  );
});

test("an invalid variable of an enabled feature, or a stray flag, prevents startup", () => {
  assert.equal(
    start({ ETCD_BACKUP_RETENTION: "5" }, "--backup-url=file:///backups").action,
    "exit",
  );
  assert.equal(start({ ETCD_BACKUP_RETENTION: "5" }, "--backup-interval=1h").action, "exit");
  assert.equal(start({ ETCD_JOIN: "5" }).action, "exit");
  assert.equal(start({ ETCD_ENABLE_REVISION_TIMES: "5" }).action, "exit");
});

test("ETCD_ROOT_PASSWORD produces a warning that does not contain the password", () => {
  const { log } = start({ ETCD_ROOT_PASSWORD: "hunter2" }, "--log-level=error");
  assert.match(log, /ETCD_ROOT_PASSWORD does not enable authentication/);
  assert.doesNotMatch(log, /hunter2/);
});
