/**
 * Builds the release archive and image for the host's architecture and runs them as a user would:
 * without root, and without the checkout or its packages. No container engine is needed, because
 * the image layer is unpacked and entered with chroot.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { MemberProcess, repositoryRoot, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { commandForm, tourFeatures, tourJoin } from "./feature-tour.ts";
import { REGISTRY_ACCESS, run } from "./user-commands.ts";

const NOBODY = "65534";

/**
 * A smoke-test script. Needs the commands on PATH and an isolated network. Writes its logs to $OUT,
 * or to the working directory by default.
 */
const SESSION = `
export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s
out=\${OUT:-.}
etcd > $out/log 2>&1 &
tries=0
until etcdctl put greeting hello 2> $out/errors; do
  tries=$((tries + 1))
  if [ $tries = 50 ]; then cat $out/log $out/errors >&2; exit 1; fi
done
etcdctl get greeting
etcdutl version
kvorum --help | grep -q COMMANDS:
kill $! && wait $!
id -u
`;
const PRINTED = /^OK\ngreeting\nhello\netcdutl version: .*\nAPI version: .*\n65534\n$/;

const isRoot = process.getuid?.() === 0 ? false : "needs root: a network and mounts of its own";
const skip = isRoot || skipWithout("unshare", "setpriv", "mmdebstrap", "tar");

let directory: TemporaryDirectory;
let archive = "";
let image = "";
before(() => {
  if (skip !== false) return;
  directory = TemporaryDirectory.create({ name: "release" });
  chmodSync(directory.path, 0o755);
  const release = join(repositoryRoot, "scripts/release/main.mjs");
  const target = ["--arch", process.arch, "--out", directory.path];
  const made = run(
    process.execPath,
    [release, "archive", "image", ...target],
    "/",
    REGISTRY_ACCESS,
  );
  [archive = "", image = ""] = made.trim().split("\n");
});
after(() => {
  if (skip === false) directory.remove();
});

function unpack(file: string, name: string): string {
  const folder = join(directory.path, name);
  mkdirSync(folder);
  execFileSync("tar", ["-xf", file, "-C", folder]);
  return folder;
}

/** Runs a script in new namespaces, so that its mounts and ports are isolated from the host. */
function runApart(script: string, ...args: readonly string[]): string {
  const apart = ["--net", "--mount", "--pid", "--fork", "--mount-proc", "sh", "-ec"];
  return execFileSync("unshare", [...apart, `ip link set lo up\n${script}`, "sh", ...args], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
  });
}

test("the archive runs after tar xf, as another user and without the checkout", { skip }, () => {
  const folder = unpack(archive, "unpacked");
  const script = `
mount -t tmpfs none "$1"
mkdir "$2/data" && chown ${NOBODY} "$2/data" && cd "$2/data"
PATH=$(echo "$2"/kvorum-*):/usr/bin:/bin
exec setpriv --reuid ${NOBODY} --regid ${NOBODY} --clear-groups sh -c "$3"`;
  assert.match(runApart(script, repositoryRoot, folder, SESSION), PRINTED);
});

test("every feature works in the archive's executable", { skip }, async () => {
  const folder = unpack(archive, "features");
  const form = commandForm(join(folder, readdirSync(folder)[0]!, "etcd"));
  await tourFeatures(form);
  await tourJoin(form);
});

test("each command in the archive works when moved to a separate directory", { skip }, () => {
  const folder = unpack(archive, "moved");
  const script = `
mount -t tmpfs none "$1" && mount -t tmpfs -o noexec none /var/tmp && cd "$2"
for name in etcd etcdctl etcdutl kvorum; do mkdir $name && mv kvorum-*/$name $name/; done
rm -r kvorum-* && mkdir data && chown ${NOBODY} data && cd data
export PATH=$2/etcd:$2/etcdctl:$2/etcdutl:$2/kvorum:/usr/bin:/bin TMPDIR=$PWD
exec setpriv --reuid ${NOBODY} --regid ${NOBODY} --clear-groups sh -c "$3"`;
  assert.match(runApart(script, repositoryRoot, folder, SESSION), PRINTED);
});

test("a moved etcd uses systemd's cache directory, and shrinks its young generation", {
  skip,
}, async () => {
  const folder = unpack(archive, "service");
  const etcd = join(folder, "etcd");
  renameSync(join(folder, readdirSync(folder)[0]!, "etcd"), etcd);
  const argv = [
    "env",
    `CACHE_DIRECTORY=${folder}`,
    "NODE_OPTIONS=--max-old-space-size=160",
    etcd,
  ] as const;
  await using member = await MemberProcess.start({
    command: { label: "service", argv, isKvorum: true },
  });
  assert.ok(existsSync(join(folder, ".kvorum-0")));
  const variables = readFileSync(`/proc/${member.pid}/environ`, "utf8").split("\0");
  const options = variables.find((text) => text.startsWith("NODE_OPTIONS="))!;
  // The executable's built-in flags must not override these options.
  const script = join(folder, "limit.cjs");
  writeFileSync(script, 'console.log(require("v8").getHeapStatistics().heap_size_limit / 2 ** 20)');
  linkSync(etcd, join(folder, "node"));
  assert.equal(Number(execFileSync("env", [options, join(folder, "node"), script])), 160 + 3 * 8);
});

test("the archive's examples run with the included Node.js", { skip }, () => {
  const script = `
mount -t tmpfs none "$1" && cd "$2"/kvorum-*
./etcd 2> log &
./etcdctl --dial-timeout 60s --command-timeout 60s put /cron/jobs/job1 from-etcdctl
lib/node examples/first-steps/main.mjs prefix`;
  assert.match(runApart(script, repositoryRoot, unpack(archive, "examples")), /from-etcdctl/);
});

test("the image has the commands, a shell and a data directory that any user can write", {
  skip,
}, () => {
  const layout = unpack(image, "layout");
  const read = (path: string) => JSON.parse(readFileSync(join(layout, path), "utf8"));
  const blob = (digest: string) => join("blobs", digest.replace(":", "/"));
  const [entry] = read("index.json").manifests;
  // The image name that compose.yaml and the chart use.
  assert.match(entry.annotations["io.containerd.image.name"], /^docker\.io\/library\/kvorum:\d/);
  const manifest = read(blob(entry.digest));
  const { config } = read(blob(manifest.config.digest));
  assert.deepEqual(Object.keys(config.ExposedPorts), ["2379/tcp", "2380/tcp"]);

  const rootfs = unpack(join(layout, blob(manifest.layers[0].digest)), "rootfs");
  const script = `
mount --rbind /dev "$1/dev" && mount -t proc none "$1/proc"
exec chroot --userspec ${NOBODY}:${NOBODY} "$1" /usr/bin/env "$2" OUT=/var/lib/etcd /bin/sh -c "cd $3; $4"`;
  const printed = runApart(script, rootfs, config.Env[0], config.WorkingDir, SESSION);
  assert.match(printed, PRINTED);
  assert.ok(existsSync(join(rootfs, config.WorkingDir, "bin/busybox")), "bin/sh must resolve");
  assert.ok(
    existsSync(join(rootfs, "var/lib/etcd/default.etcd/member")),
    "the data is not in the expected directory",
  );

  // As root, a command would write a code cache if V8 rejected the shipped one.
  const listCaches = () =>
    readdirSync(join(rootfs, "opt/kvorum/lib/dist")).filter((name) => name.endsWith(".cache"));
  const shipped = listCaches();
  assert.ok(shipped.some((name) => name.startsWith("etcd.")));
  const env = { NODE_OPTIONS: "--max-old-space-size=160" };
  execFileSync(join(rootfs, "opt/kvorum/etcd"), ["--version"], { env });
  assert.deepEqual(listCaches(), shipped);
});
