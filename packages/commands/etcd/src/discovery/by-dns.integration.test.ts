/**
 * Tests members, clients, a gateway and a proxy that are configured with only a domain. This needs
 * a private network namespace and resolver, because the system resolver configuration cannot
 * specify a name server port.
 */

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { test } from "node:test";
import { repositoryRoot, skipWithout, TemporaryDirectory } from "@kvorum/testkit";

const OWN_NETWORK = ["-n", "-m", "--pid", "--fork", "--kill-child"] as const;

/** Returns why a network namespace cannot be created on this host, or false if it can. */
function skipReason(): string | false {
  const missing = skipWithout("unshare", "dnsmasq", "ip", "bash");
  if (missing !== false) return missing;
  const { status } = spawnSync("unshare", [...OWN_NETWORK, "ip", "link", "set", "lo", "up"]);
  return status === 0 ? false : "network namespaces are not permitted here";
}

const SCRIPT = `
set -eu
etcd() { node "$ROOT/bin/etcd" "$@"; }
etcdctl() { node "$ROOT/bin/etcdctl" --command-timeout 60s "$@"; }
ip link set lo up
echo 'nameserver 127.0.0.1' > resolv.conf
mount --bind resolv.conf /etc/resolv.conf
records=()
for i in 1 2 3; do
  records+=("--address=/m$i.test/127.0.0.1$i" "--srv-host=_etcd-server-blue._tcp.test,m$i.test,2380")
  records+=("--srv-host=_etcd-client-blue._tcp.test,m$i.test,2379")
done
dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --user= --pid-file= \\
  --bind-interfaces --listen-address=127.0.0.1 "\${records[@]}" 2> dns.log &
for i in 1 2 3; do
  etcd --name "n$i" --data-dir "d$i" --discovery-srv test --discovery-srv-name blue \\
    --initial-advertise-peer-urls "http://m$i.test:2380" --listen-peer-urls "http://127.0.0.1$i:2380" \\
    --advertise-client-urls "http://m$i.test:2379" --listen-client-urls "http://127.0.0.1$i:2379" \\
    2> "log$i" &
done
etcdctl --discovery-srv test --discovery-srv-name blue --dial-timeout 60s put greeting hello
etcd gateway start --discovery-srv test --discovery-srv-name blue --insecure-discovery 2> gateway.log &
etcdctl --endpoints 127.0.0.1:23790 --dial-timeout 60s get greeting
etcd --proxy on --data-dir proxy --discovery-srv test --discovery-srv-name blue \\
  --listen-client-urls http://127.0.0.1:23791 2> proxy.log &
etcdctl --endpoints 127.0.0.1:23791 --dial-timeout 60s get greeting
etcdctl --endpoints 127.0.0.1:23790 member list
`;

test("members bootstrap through DNS, and clients, a gateway and a proxy discover them", {
  skip: skipReason(),
  timeout: 180_000,
}, () => {
  const directory = TemporaryDirectory.create({ name: "by-dns" });
  try {
    const output = execFileSync("unshare", [...OWN_NETWORK, "bash", "-c", SCRIPT], {
      cwd: directory.path,
      encoding: "utf8",
      env: { ...process.env, ROOT: repositoryRoot },
      timeout: 150_000,
    });
    const lines = output.trimEnd().split("\n");
    assert.deepEqual(lines.slice(0, 5), ["OK", "greeting", "hello", "greeting", "hello"]);
    const names = lines.slice(5).map((line) => line.split(", ")[2]);
    assert.deepEqual(names.sort(), ["n1", "n2", "n3"]);
  } finally {
    directory.remove();
  }
});
