/**
 * Runs the release's unmodified unit file under a real systemd. The unit uses Type=notify, an
 * unprivileged user and a dedicated directory. systemd runs in separate namespaces with a private
 * cgroup hierarchy and loads no other units.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { repositoryRoot, skipWithout, TemporaryDirectory } from "@kvorum/testkit";

const SYSTEMD = "/lib/systemd/systemd";
/**
 * The cgroup hierarchies that systemd 252 uses on Debian 12. The test is skipped on hosts with
 * other layouts.
 */
const HIERARCHIES = ["/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified"];

const isRoot = process.getuid?.() === 0 ? false : "needs root: namespaces of its own";
const noGroups = HIERARCHIES.every((path) => existsSync(path)) ? false : "needs hybrid cgroups";
const skip = isRoot || noGroups || skipWithout(SYSTEMD, "systemctl", "unshare", "setpriv");

/**
 * Runs BOOT in a new cgroup in each hierarchy. $1 is the cgroup name and $2 is BOOT, followed by
 * BOOT's arguments.
 */
const ENTER = `
for hierarchy in ${HIERARCHIES.join(" ")}; do
  mkdir "$hierarchy/$1"
  echo $$ > "$hierarchy/$1/cgroup.procs"
done
boot=$2
shift 2
exec unshare --cgroup --mount --pid --fork --kill-child --mount-proc --net --uts --ipc \\
  sh -ec "$boot" sh "$@"
`;

/** A generous timeout that is exceeded only if the test hangs. */
const LIMIT_MS = 1_800_000;

/**
 * Isolates everything that systemd reads or changes, then execs systemd. $1 is the checkout, $2
 * a work directory, and $3 the Node.js executable, which the mounts may hide.
 */
const BOOT = `
ip link set lo up
umount -l /sys/fs/cgroup
mount -t tmpfs none /sys/fs/cgroup
mkdir ${HIERARCHIES.join(" ")}
mount -t cgroup -o none,name=systemd none ${HIERARCHIES[0]}
mount -t cgroup2 none ${HIERARCHIES[1]}
mount --bind "$2" /mnt
touch /mnt/node
mount --bind "$3" /mnt/node
mount --bind "$1" /opt
cp /etc/passwd /etc/group /mnt
echo 'etcd:x:4321:4321::/var/lib/etcd:/usr/sbin/nologin' >> /mnt/passwd
echo 'etcd:x:4321:' >> /mnt/group
mount --bind /mnt/passwd /etc/passwd
mount --bind /mnt/group /etc/group
units=/usr/lib/systemd/system
for folder in /run /var/lib /usr/local/bin $units $units-generators /etc/systemd/system; do
  mount -t tmpfs none $folder
done
ln -s /opt/bin/etcd /opt/bin/etcdctl /usr/local/bin/
touch /usr/local/bin/node
mount --bind /mnt/node /usr/local/bin/node
cp /opt/deploy/archive/etcd.service /mnt/session.service $units
for name in sysinit basic shutdown multi-user network-online; do
  printf '[Unit]\\nDefaultDependencies=no\\n' > $units/$name.target
done
mkdir $units/etcd.service.d
printf '[Service]\\nWatchdogSec=1\\n' > $units/etcd.service.d/watchdog.conf
export container=test
exec setpriv --bounding-set -sys_time,-sys_boot,-sys_module,-sys_rawio \\
  ${SYSTEMD} --system --unit=session.service --log-target=console
`;

/** The only unit that systemd is asked to start. systemd exits when this unit finishes. */
const SESSION_UNIT = `
[Unit]
DefaultDependencies=no
SuccessAction=exit-force
FailureAction=exit-force
[Service]
Type=oneshot
ExecStart=/bin/sh -ex /mnt/session
StandardOutput=file:/mnt/printed
StandardError=file:/mnt/errors
`;

const SESSION = `
systemctl start etcd
/usr/local/bin/etcdctl put greeting hello
show() { systemctl show --value -p $1 etcd; }
beats=$(show WatchdogTimestampMonotonic)
until [ "$(show WatchdogTimestampMonotonic)" -gt "$beats" ]; do sleep 0.1; done
for property in Type NotifyAccess User ActiveState NRestarts; do show $property; done
systemctl stop etcd
show Result
`;

test("the release's unit starts, pings the watchdog and stops under systemd", { skip }, () => {
  using directory = TemporaryDirectory.create({ name: "systemd" });
  const file = (name: string) => join(directory.path, name);
  writeFileSync(file("session.service"), SESSION_UNIT);
  writeFileSync(file("session"), SESSION);
  const branch = basename(directory.path);
  const { stdout, stderr } = spawnSync(
    "sh",
    ["-ec", ENTER, "sh", branch, BOOT, repositoryRoot, directory.path, process.execPath],
    { encoding: "utf8", timeout: LIMIT_MS, killSignal: "SIGKILL" },
  );
  const branches = HIERARCHIES.map((path) => join(path, branch));
  spawnSync("find", [...branches, "-depth", "-type", "d", "-exec", "rmdir", "{}", ";"]);

  assert.ok(existsSync(file("printed")), stdout + stderr);
  const printed = readFileSync(file("printed"), "utf8");
  const reported = `${printed}${readFileSync(file("errors"), "utf8")}${stdout}${stderr}`;
  assert.equal(printed, "OK\nnotify\nmain\netcd\nactive\n0\nsuccess\n", reported);
});
