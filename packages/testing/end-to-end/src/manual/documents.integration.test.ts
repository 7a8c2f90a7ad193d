/**
 * Runs the commands in the documentation verbatim. All `sh` blocks of a page run in order in one
 * shell, in a network namespace that has the addresses used on the page.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repositoryRoot, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { manual } from "./manual.ts";

const isRoot = process.getuid?.() === 0 ? false : "needs root: a network of its own";
const commands = join(repositoryRoot, "bin");
const skip = isRoot || skipWithout("unshare", "ip", "bash", "curl");

/** Wraps etcdctl to retry transient errors, as an operator would. */
const LONG_TIMEOUTS = `
etcdctl() {
  until command etcdctl "$@" 2> errors; do
    grep -Eq 'unhealthy cluster|in sync with leader|no leader' errors || {
      cat errors >&2
      return 1
    }
  done
}
`;

/** Long timeouts, because members start slowly on a busy host. */
const WAITING = { ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" };

const STOP_MEMBER = "kill $! && wait $! || true";

function blocksOf(page: string, language = "sh"): string[] {
  const text = readFileSync(join(repositoryRoot, page), "utf8");
  return [...text.matchAll(RegExp(`^\`{3}${language}\\n(.*?)^\`{3}$`, "gms"))].map(
    (match) => match[1]!,
  );
}

/** Runs the shell blocks of a page and returns their output. */
function runPage(options: {
  readonly page: string;
  readonly before: string;
  readonly after?: string;
}): string {
  const blocks = blocksOf(options.page);
  assert.ok(blocks.length > 0, options.page);
  return runScript(
    [options.before, LONG_TIMEOUTS, "set -x", ...blocks, options.after ?? ""].join("\n"),
  );
}

/** Returns the output of a script. Any processes that it starts are killed afterwards. */
function runScript(script: string): string {
  using directory = TemporaryDirectory.create({ name: "manual" });
  const apart = ["--net", "--mount", "--pid", "--fork", "--mount-proc"];
  return execFileSync("unshare", [...apart, "bash", "-euo", "pipefail", "-c", script], {
    cwd: directory.path,
    env: { ...process.env, ...WAITING, PATH: `${commands}:${process.env["PATH"]}` },
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
  });
}

test("the commands in docs/operate/clustering.md grow and shrink a cluster", { skip }, () => {
  const hosts = [10, 11, 12, 13, 14].map((host) => `ip addr add 10.0.1.${host}/32 dev lo`);
  const before = ["ip link set lo up", ...hosts].join("\n");
  const printed = runPage({ page: "docs/operate/clustering.md", before });
  assert.match(printed, /greeting\nhello\n/);
  assert.match(printed, /Remaining voters: infra\d, infra\d, infra\d\. Tolerated failures: 1\.\n$/);
});

test("the commands in docs/operate/disaster-recovery.md keep the data through each loss", {
  skip,
}, () => {
  const [compare, recover, plan, repair, ...others] = blocksOf("docs/operate/disaster-recovery.md");
  assert.deepEqual(others, []);
  const printed = runScript(`
    ip link set lo up
    ${LONG_TIMEOUTS}
    member() {
      etcd --name m$1 --data-dir $2 --initial-cluster m1=http://127.0.0.1:2380,m2=http://127.0.0.2:2380 \\
        --{listen,initial-advertise}-peer-urls=http://127.0.0.$1:2380 \\
        --{listen,advertise}-client-urls=http://127.0.0.$1:2379 2>> log &
    }
    crash() { kill -9 $1; wait $1 || true; }
    SURVIVORS=127.0.0.1:2379 DATA_DIR=m1
    member 1 m1; survivor=$!
    member 2 m2
    etcdctl put greeting hello
    crash $!
    until ${compare} do sleep 1; done
    crash $survivor
    ${recover}
    member 1 m1
    etcdctl get greeting
    crash $!
    rm -r m1/member/wal
    ${plan}${repair}
    member 1 m1/repaired
    etcdctl get greeting`);
  assert.match(
    printed,
    /Most advanced: .*Recovered: .*greeting\nhello\n.*Keep the store.*Repaired: .*greeting\nhello\n$/s,
  );
});

for (const [page, expected] of [
  ["docs/operate/audit.md", /"method":"DeleteRange","verb":"write","key":"app\/"/],
  ["docs/start/concepts.md", /\nblue\nSUCCESS\n/],
  [
    "docs/service-discovery/consul.md",
    /"Port": 8080,.*"Status": "passing",.*consul\/app\/color\nblue\n$/s,
  ],
  ["docs/service-discovery/dns.md", /\n1 1 80 0a000007\.addr\.dc1\.kvorum\.internal\.\n$/],
  [
    "docs/develop/plain-api.md",
    /\nhello\{"revision":3,.*"changes":\[\{"type":"put","key":"app\/greeting","value":"hi"/s,
  ],
  ["docs/start/secure-cluster.md", /Stored the settings in cluster\/cluster\.json/],
  ["docs/develop/v2.md", /"action":"get".*\nhello\n\/message\nhello\n/s],
  ["docs/operate/proxies.md", /^OK\ngreeting\nhello\ngreeting\nhello\nOK\nteam-a\/color\nblue\n$/],
  [
    "docs/develop/json-gateway.md",
    /"value":"Ymx1ZQ==".*\},"count":"1".*"succeeded":true.*"TTL":"60".*"events":.*"deleted":"1"\}\n$/s,
  ],
  [
    "docs/service-discovery/catalog.md",
    /yes +passing\nweb-1: check http is critical: .*connection refused\n$/,
  ],
] as const) {
  const needs = page === "docs/service-discovery/dns.md" ? ["dig"] : [];
  test(`the commands in ${page} work`, { skip: skip || skipWithout(...needs) }, () => {
    assert.match(runPage({ page, before: "ip link set lo up" }), expected);
  });
}

for (const [page, expected] of [
  ["docs/operate/diagnosis.md", /^\/app\/config\/ +1 .* 1 of 1 members responded/ms],
  [
    "docs/operate/keys-in-files.md",
    /\nWrote 1 key.*update app\/config\/mode\n.*\nPlan.*status 7\n$/s,
  ],
  ["docs/operate/maintenance.md", /^OK\ncompacted revision 2\nFinished defragmenting/],
  ["docs/operate/access-file.md", /Applied \d+ changes.*The cluster matches the file/s],
  ["docs/operate/schemas.md", /Set the schema.*Checked 1 value, and found 0.*Deleted the schema/s],
  ["docs/operate/monitoring.md", /etcd_server_has_leader 1\nok\n$/],
] as const) {
  test(`the commands in ${page} work on a running member`, { skip }, () => {
    const before = `ip link set lo up
      etcd --auto-compaction-retention=8h --auto-defrag --auto-space-recovery 2> etcd.log &
      etcdctl put /app/config/mode on`;
    assert.match(runPage({ page, before }), expected);
  });
}

test("the example of a cluster in Git plans and applies its folder", { skip }, () => {
  const before = `ip link set lo up; cp -r ${join(repositoryRoot, "examples/cluster-in-git")}/. .`;
  const after = "etcdctl get settings/shop/prod/checkout/timeoutMs --print-value-only";
  const printed = runPage({ page: "examples/cluster-in-git/README.md", before, after });
  assert.match(
    printed,
    /violates.*tls.*the folder is invalid\n.*^update schema.*^\{ "host": "db2.*\n5000\n$/ms,
  );
});

test("the README, the installation page and the tutorial work in order in one shell", {
  skip,
}, () => {
  // Without the wrapper of etcdctl, whose retries a reader does not have.
  const printed = runScript(`
    ip link set lo up
    ln -s ${commands} bin
    etcd 2> etcd.log & npmStart=$!
    set -x
    ${blocksOf("README.md").join("")}
    kill $npmStart; wait $npmStart || true
    ${blocksOf("docs/start/installation.md").join("")}
    ${blocksOf("docs/start/tutorial.md").join("")}
    wait`);
  assert.match(printed, /^OK\ngreeting\nhello\n/);
  assert.match(printed, /"kvs":\[\{"key":"Z3JlZXRpbmc="/);
  assert.match(printed, /^The cluster is healthy\.$/m);
  const leaders = printed.match(/^│ https:\S+:123[789]9 .*% │[^│]*│ +true │/gm) ?? [];
  assert.equal(leaders.length, 1, printed);
  assert.match(printed, /cluster\/infra2 .*Git SHA/s);
  assert.match(printed, /PUT\n.*blue\n.*PUT\n.*green\n.*alive\n.*DELETE\napp\/worker\n/s);
  assert.deepEqual(printed.match(/^(started|finished)$/gm), [
    "started",
    "finished",
    "started",
    "finished",
  ]);
  assert.match(printed, /IS LEADER.*app\/color\nred\nOK\n.*app\/size\nlarge\n2\n/s);
  assert.match(printed, /Wrote 2 keys\.\n.*\n.*--undo.*\napp\/color\nred\napp\/size\nlarge\n$/);
});

test("the command in docs/start/migration.md writes a database for Go etcd", { skip }, () => {
  const before = `ip link set lo up
    etcd --data-dir kvorum.etcd 2> etcd.log &
    etcdctl put from kvorum
    ${STOP_MEMBER}`;
  const after = "ls go.etcd/member/snap";
  assert.match(runPage({ page: "docs/start/migration.md", before, after }), /^OK\n.*^db$/ms);
});

test("the generated pages and blocks are up to date", () => {
  const script = join(repositoryRoot, "scripts/generate-docs.mjs");
  assert.equal(execFileSync(process.execPath, [script, "--check"], { encoding: "utf8" }), "");
});

test("the backup manual's commands restore the data", { skip }, () => {
  const [start, undelete, restore, verify, save, restoreFile, ...others] =
    blocksOf("docs/operate/backup.md");
  assert.deepEqual(others, []);
  const printed = runScript(`
    ip link set lo up
    ARCHIVE=file://$PWD/backups PREFIX=greeting
    export ETCDCTL_ENDPOINTS=127.0.0.1:2379,localhost:2379
    etcd --backup-url $ARCHIVE 2> log &
    etcdctl put greeting hello
    ${start}
    BEFORE=$(date -u +%FT%TZ -d '+1 second') && sleep 2
    etcdctl del greeting
    ${undelete}
    ${undelete!.trim()} --apply
    ${STOP_MEMBER}
    NEW_DATA_DIR=restored
    ${restore!.trim()} --time $BEFORE
    etcd --data-dir restored --backup-url $ARCHIVE 2> log &
    etcdctl get greeting
    ${verify}${save}
    ${STOP_MEMBER}
    echo 'data-dir: restored' > etcd.conf.yml
    ${restoreFile!.replace("/etc/etcd/", "")}
    etcd --config-file etcd.conf.yml 2> log &
    etcdctl get greeting`);
  assert.match(printed, /Wrote 1 keys?\.\n.*Restored index .*\ngreeting\nhello\n.*: ok /s);
  assert.match(printed, /greeting\nhello\n$/);
});

test("the backup manual's steps restore a cluster from kvorum init on one host", { skip }, () => {
  /** Returns a step as it runs on the host of member `name`. */
  const step = (text: string, name: string) =>
    manual(text, "operate/backup.md")
      .replaceAll("sudo /usr/local/bin/", "")
      .replace("/etc/etcd/", `cluster/${name}/`)
      .replace("file:///var/backups/etcd", `file://$PWD/backups-${name}`)
      .replace("https://10.0.1.10:2380", "$peer")
      .replace("sudo systemctl stop etcd", `stop ${name}`)
      .replace("sudo systemctl start --no-block etcd", `start ${name}`)
      .trim();
  const printed = runScript(`
    ip link set lo up
    kvorum init --local a b c
    declare -A pids
    start() { etcd --config-file cluster/$1/etcd.conf.yml 2>> $1.log & pids[$1]=$!; }
    stop() { kill \${pids[$1]}; wait \${pids[$1]} || true; }
    retry() { for _ in {1..60}; do "$@" && return; sleep 0.5; done; return 1; }
    for name in a b c; do
      echo "backup-url: file://$PWD/backups-$name" >> cluster/$name/etcd.conf.yml
      start $name
    done
    . cluster/admin/env
    retry etcdctl endpoint health
    etcdctl put greeting hello
    retry kvorum backup status
    ${["a", "b", "c"].map((name) => step("systemctl stop", name)).join("\n")}
    { ${step("--from file:///var/backups/etcd --replace", "a")}; } > restore.txt
    peer=$(sed -n 's/.*member rejoin .* --peer //p' restore.txt)
    rejoin() { ${step("member rejoin", "$1")}; }
    retry rejoin b
    rejoin c
    check() { ${step("endpoint hashkv", "")}; }
    retry etcdctl endpoint health
    etcdctl put after restore
    for url in \${ETCDCTL_ENDPOINTS//,/ }; do ETCDCTL_ENDPOINTS=$url etcdctl get greeting; done
    check
    retry kvorum backup status
    for name in a b c; do stop $name; done
    for name in a b c; do kvorum backup export $name.db --from backups-$name -w json; done`);
  assert.match(printed, /(greeting\nhello\n){3}/);
  const hashes = printed.match(/(?<=^https:\S+, )\d+, .*/gm);
  assert.deepEqual([hashes?.length, new Set(hashes).size], [3, 1], printed);
  assert.equal(printed.match(/"revision": ?1000000003\b/g)?.length, 3, printed);
});

test("the security manual's walkthrough of roles, certificates and JWT works", {
  skip: skip || skipWithout("openssl"),
}, () => {
  const after = `${STOP_MEMBER}
    etcd --config-file cluster/m1/etcd.conf.yml 2> m1.log &
    etcdctl --user app:app-secret get app/mode --print-value-only`;
  const printed = runPage({ page: "docs/operate/security.md", before: "ip link set lo up", after });
  assert.match(printed, /app\/mode\non\ndenied outside app\/\nStored the settings.*\non\n$/s);
});

test("the checks in docs/operate/upgrading.md work on a cluster from kvorum init", { skip }, () => {
  const before = `ip link set lo up
    kvorum init --local a b c
    for name in a b c; do etcd --config-file cluster/$name/etcd.conf.yml 2> $name.log & done
    . cluster/admin/env
    until etcdctl endpoint health; do sleep 1; done`;
  const printed = runPage({ page: "docs/operate/upgrading.md", before });
  assert.match(printed, /Snapshot saved at before-upgrade.db\n.*IS LEADER/s);
});

test("the commands in docs/operate/certificates.md work", { skip }, () => {
  const printed = runPage({
    page: "docs/operate/certificates.md",
    before: "kvorum init infra0=10.0.1.10",
  });
  assert.match(printed, /ca\.renewed-1\.crt.*No problems found\.\n$/s);
});

test("the commands in docs/operate/leaked-credential.md work", {
  skip: skip || skipWithout("openssl"),
}, () => {
  const before = `ip link set lo up
    kvorum init --local infra1
    etcd --config-file cluster/infra1/etcd.conf.yml 2> infra1.log &
    kvorum cert issue app
    . cluster/admin/env
    until etcdctl user add web:leaked; do sleep 1; done`;
  const printed = runPage({ page: "docs/operate/leaked-credential.md", before });
  assert.equal(printed.match(/ revoked +cluster/g)?.length, 4, printed);
});

test("a member starts with every setting of the sample configuration file", {
  skip: skip || skipWithout("openssl"),
}, () => {
  const sample = readFileSync(join(repositoryRoot, "deploy/archive/etcd.conf.yml"), "utf8");
  const enabled = sample
    .replace(/^#(?: \S.*)?/gm, "")
    .replace(
      /^((?:listen|advertise)-client|.*-peer-urls|initial-cluster:)(.*)http:/gm,
      "$1$2https:",
    )
    .replace(/\/etc\/etcd\/[\w-]+/g, "tls")
    .replaceAll("/var/", "$PWD/");
  const printed = runScript(`
ip link set lo up
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=infra0 \\
  -addext subjectAltName=IP:127.0.0.1 -keyout tls.key -out tls.crt
cat > etcd.conf.yml <<END
${enabled}
END
etcd --config-file etcd.conf.yml 2> etcd.log &
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=tls.crt ETCDCTL_CERT=tls.crt ETCDCTL_KEY=tls.key
etcdctl put greeting hello
curl -sS 127.0.0.1:2381/metrics | grep 'feature_enabled.*CompactHashCheck'
kvorum backup now
grep -E 'has no effect|deprecated' etcd.log || echo "no ignored settings"
`);
  assert.match(printed, /^OK\n.*CompactHashCheck.* 1\nArchived .*\nno ignored settings\n$/);
});

test("the examples in docs/start/connect.md reach a cluster from kvorum init", {
  skip: skip || skipWithout("go", "python3", "prometheus"),
}, () => {
  const page = "docs/start/connect.md";
  using files = TemporaryDirectory.create({ name: "connect" });
  const save = (language: string, name: string) => {
    const code = blocksOf(page, language)
      .join("")
      .replaceAll("/etc/prometheus/etcd", "cluster/clients/prometheus");
    writeFileSync(join(files.path, name), code);
    return join(files.path, name);
  };
  // Outside the network namespace, because Go may have to download modules.
  const goModule = join(repositoryRoot, "packages/testing/testkit/peers/go-client");
  execFileSync("go", [
    "build",
    "-C",
    goModule,
    "-o",
    join(files.path, "go-example"),
    save("go", "main.go"),
  ]);
  const before = `ip link set lo up; ip addr add 10.0.1.10/32 dev lo
    kvorum init infra0=10.0.1.10 > steps
    sed -i "s#/etc/etcd#cluster/infra0#; s#/var/lib/etcd#.#" cluster/infra0/etcd.conf.yml
    etcd --config-file cluster/infra0/etcd.conf.yml 2> etcd.log &`;
  const after = `cp ${save("js", "main.mjs")} ${save("yaml", "prometheus.yml")} .
    echo 'global: {scrape_interval: 1s}' >> prometheus.yml
    prometheus 2> prometheus.log &
    mkdir node_modules; ln -s ${repositoryRoot} node_modules/kvorum
    ${process.execPath} main.mjs; ${files.path}/go-example; python3 ${save("python", "main.py")}
    timeout 120 sh -c 'until curl -s localhost:9090/api/v1/query?query=etcd_server_has_leader | grep -o 10.0.1.10:2379; do sleep 0.2; done'`;
  const printed = runPage({ page, before, after });
  assert.match(
    printed,
    /\nOK\nhelloWrote prometheus.crt.*\nhello\nhello\nhello\n10.0.1.10:2379\n$/s,
  );
});

test("Patroni, Vault and Traefik run as docs/start/platform.md shows", {
  skip: skip || skipWithout("patroni", "vault", "traefik", "setpriv"),
}, () => {
  const page = "docs/start/platform.md";
  const [identities, routes, explain, ...others] = blocksOf(page);
  const [patroni, traefik] = blocksOf(page, "yaml");
  assert.deepEqual(others, []);
  const vault = `${blocksOf(page, "hcl")[0]}api_addr = "http://127.0.0.1:8200"
    disable_mlock = true
    listener "tcp" { tls_disable = true }`;
  const write = (path: string, text: string) =>
    `sed -E "s,/etc/|/var/lib/,$PWD&,; s,/usr/lib/postgresql/15/bin,$postgres," > ${path} <<'END'\n${text}\nEND`;
  const printed = runScript(`
    trap '[ $? = 0 ] || tail -n 20 *.log >&2' EXIT
    ip link set lo up
    for host in 10 11 12 20; do ip addr add 10.0.1.$host/32 dev lo; done
    retry() { until "$@"; do [ $SECONDS -lt 600 ] || exit 1; sleep 0.5; done; }
    http() { curl -fs "$@"; }
    kvorum init m0=10.0.1.10 m1=10.0.1.11 m2=10.0.1.12 > /dev/null
    for name in m0 m1 m2; do
      sed -E "s,(/etc|/var/lib)/etcd,$PWD/cluster/$name,; s/,https:..127.0.0.1:2379//; /^listen-metrics/d" \\
        cluster/$name/etcd.conf.yml > $name.yml
      etcd --config-file $name.yml 2> $name.log &
    done
    . cluster/admin/env
    retry etcdctl endpoint health
    ${identities}
    for name in patroni vault traefik; do mkdir -p etc/$name; cp -r cluster/clients/$name etc/$name/etcd; done
    postgres=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1)
    ${write("etc/patroni/patroni.yml", patroni!)}
    ${write("etc/vault/vault.hcl", vault)}
    ${write("etc/traefik/traefik.yml", `${traefik}global: { checkNewVersion: false }`)}
    mkdir -p var/lib/postgresql; chmod 755 .; chown -R 65534 etc/patroni var/lib/postgresql
    # PostgreSQL is killed with the namespace, and must leave nothing behind.
    mount -t tmpfs tmpfs /dev/shm
    [ ! -d /run/postgresql ] || mount -t tmpfs tmpfs /run/postgresql
    HOME=$PWD/var/lib/postgresql LC_ALL=C unshare --ipc setpriv --reuid 65534 --regid 65534 --clear-groups \\
      patroni etc/patroni/patroni.yml > patroni.log 2>&1 &
    vault server -config etc/vault/vault.hcl > vault.log 2>&1 &
    traefik --configFile etc/traefik/traefik.yml > traefik.log 2>&1 &
    ${routes}
    # Vault is reached only through Traefik's route.
    api() { path=$1; shift; http -H 'Host: vault.example.com' -H "X-Vault-Token: \${token-}" http://127.0.0.1/v1/$path "$@"; }
    retry api sys/seal-status > /dev/null
    keys=$(api sys/init -X PUT -d '{"secret_shares": 1, "secret_threshold": 1}')
    token=$(sed -E 's/.*"root_token":"([^"]+).*/\\1/' <<< "$keys")
    api sys/unseal -X PUT -d "$(sed -E 's/.*"keys":.("[^"]+").*/{"key": \\1}/' <<< "$keys")" > /dev/null
    retry api cubbyhole/db -X PUT -d '{"color": "blue"}'
    api cubbyhole/db
    api sys/leader
    retry http -o /dev/null http://10.0.1.20:8008/primary
    etcdctl get /service/main/leader
    ${explain}
    (. cluster/clients/traefik/env; etcdctl get --prefix /vault/ 2>&1 || true)`);
  assert.match(printed, /"data":\{"color":"blue"\}.*"ha_enabled":true,"is_self":true/s);
  assert.match(printed, /\/service\/main\/leader\ndb1\n.*permission denied/s);
});
