import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { HANG_LIMIT_MS, OpensslCa, repositoryRoot, skipWithout, until } from "@kvorum/testkit";
import { LocalRelease, podAddress } from "./local-release.ts";
import { renderChart, statefulSetOf } from "./manifests.ts";

const skip =
  skipWithout("helm", "openssl") || (process.platform !== "linux" && "needs 127.0.0.0/8");
const CHART = join(repositoryRoot, "deploy/chart");
const RELEASED_CHART = join(repositoryRoot, "packages/testing/end-to-end/fixtures/chart-0.1.0");

/** Shortens the delays involved in joining a cluster. Other tests cover those delays. */
const QUICK = {
  ETCD_JOIN_PROMOTE_AFTER: "200ms",
  ETCD_JOIN_REPLACE_AFTER: "1s",
  ETCD_STRICT_RECONFIG_CHECK: "false",
  ETCD_BCRYPT_COST: "4",
};

const FEATURES = {
  tlsSecret: "tls",
  auth: { enabled: false, rootPasswordSecret: "root" },
  maintenance: { autoDefrag: true, autoSpaceRecovery: true },
  audit: { enabled: true, policy: { rules: [{ verbs: ["write"], level: "metadata" }] } },
  console: { enabled: true, readOnly: true },
};

/** Returns the members' IDs by name. All of them must be voters. */
function voters(release: LocalRelease, ...flags: string[]): Record<string, string> {
  const rows = release.etcdctl(0, "member", "list", ...flags).trim();
  assert.doesNotMatch(rows, /true$/m);
  const cells = rows.split("\n").map((row) => row.split(", "));
  return Object.fromEntries(cells.map(([id, , name]) => [name, id]).sort());
}

test("the chart passes helm lint, and sets only variables that etcd has", { skip }, () => {
  execFileSync("helm", ["lint", "--strict", CHART]);
  const help = execFileSync(join(repositoryRoot, "bin/etcd"), ["--help"], { stdio: "pipe" });
  const s3 = {
    endpoint: "https://s3.test",
    region: "eu",
    pathStyle: true,
    credentialsSource: "container",
    sse: "aws:kms",
    sseKmsKeyId: "key",
  };
  const backup = { url: "s3://bucket/etcd", retention: "24h", ageRecipients: ["age1"], s3 };
  const manifests = renderChart(CHART, { ...FEATURES, backup });
  const names = [
    ...statefulSetOf(manifests).template.spec.containers[0].env.map(({ name }) => name),
    ...manifests.flatMap(({ data = {} }) => Object.keys(data)),
  ].filter((name) => name.startsWith("ETCD_"));
  assert.ok(names.length > 30, names.join());
  assert.deepEqual(
    names.filter((name) => !help.includes(`[${name}]`)),
    [],
  );
  assert.throws(() => renderChart(CHART, { members: 0 }), /members must be between 1 and 15/);
});

test("the chart passes values as they were typed, and each variable once", { skip }, () => {
  const environment = {
    ETCD_MAX_REQUEST_BYTES: 10485760,
    ETCD_QUOTA_BACKEND_BYTES: 8589934592,
    ETCD_CLIENT_CERT_AUTH: false,
    ETCD_AUTO_DEFRAG: "false",
    FRACTION: 0.25,
    ZERO: 0,
    EMPTY: "",
    NO: '007, "a": {b} #\n',
  };
  const numbers = { autoCompactionRetention: 1000000, image: { tag: 20261228 } };
  const set = statefulSetOf(
    renderChart(CHART, { ...FEATURES, ...numbers, environment, tlsSecret: "123" }),
  );
  const { env } = set.template.spec.containers[0];
  const expected = { ...environment, ETCD_AUTO_COMPACTION_RETENTION: 1000000 };
  for (const [name, value] of Object.entries(expected)) {
    assert.deepEqual(
      env.filter((one) => one.name === name),
      [{ name, value: String(value) }],
    );
  }
  assert.match(JSON.stringify(set), /"image":"kvorum:20261228".*"secretName":"123"/);
  assert.throws(() => renderChart(CHART, { environment: { A: 2 ** 60 } }), /put it in quotes/);
  assert.match(
    JSON.stringify(renderChart(CHART, { environment: { ETCD_NAME: "a" } })),
    /"fieldPath":"metadata.name".*"name":"ETCD_NAME","value":"a"/,
  );
});

test("an override can refer to the value that it replaces", { skip }, () => {
  const environment = {
    ETCD_DATA_DIR: "$(ETCD_DATA_DIR)/a $$(ETCD_DATA_DIR) $(ETCD_QUOTA_BACKEND_BYTES)",
    ETCD_QUOTA_BACKEND_BYTES: "1",
    LATER: "$(ETCD_DATA_DIR)",
  };
  const { env } = statefulSetOf(renderChart(CHART, { environment })).template.spec.containers[0];
  assert.deepEqual(
    env.slice(-3).map(({ value }) => value),
    ["/var/lib/etcd/data/a $$(ETCD_DATA_DIR) 2147483648", "1", "$(ETCD_DATA_DIR)"],
  );
});

test("a root password requires a choice, and the peer port accepts only members", { skip }, () => {
  const variable = (name: string, values: Parameters<typeof renderChart>[1]) =>
    statefulSetOf(renderChart(CHART, values)).template.spec.containers[0].env.find(
      (one) => one.name === name,
    )?.value;
  const passwordFile = (auth: object) => variable("ETCD_ROOT_PASSWORD_FILE", { auth });
  assert.throws(() => passwordFile({ rootPasswordSecret: "root" }), /Set auth.enabled/);
  assert.throws(() => passwordFile({ enabled: true }), /requires auth.rootPasswordSecret/);
  assert.equal(passwordFile({ enabled: false, rootPasswordSecret: "root" }), undefined);
  assert.match(passwordFile({ enabled: true, rootPasswordSecret: "root" })!, /auth\/password$/);
  const peers = (environment: object) =>
    variable("ETCD_PEER_CERT_ALLOWED_HOSTNAME", { tlsSecret: "tls", environment });
  assert.match(peers({})!, /^(.+)-0\.\1-peers\..+\.svc$/);
  assert.equal(peers({ ETCD_PEER_CERT_ALLOWED_CN: "member" }), undefined);
});

test("the chart rejects unknown values and an incomplete restore", { skip }, () => {
  for (const [values, message] of [
    [{ replicas: 3 }, /replicas/],
    [{ backup: { s3: { bucket: "b" } } }, /bucket/],
    [{ audit: { mode: "block" } }, /mode/],
    [{ restore: { enabled: true } }, /needs restore.from, backup.url or backup.claimName/],
    [{ restore: { enabled: true, from: "/a", index: 1, time: "1h" } }, /set only one of/],
  ] as const) {
    assert.throws(() => renderChart(CHART, values), message);
  }
});

test("one installation restores a lost cluster from its encrypted archive", { skip }, async () => {
  const fixture = join(repositoryRoot, "packages/features/backup/fixtures/v1");
  await using release = await LocalRelease.create();
  cpSync(join(fixture, "archive"), join(release.path, "backup"), { recursive: true });
  release.objects.set("age", { identity: readFileSync(join(fixture, "identity.txt"), "utf8") });
  const values = {
    backup: { claimName: "backups" },
    restore: { enabled: true, keepRevisions: true, ageIdentitySecret: "age" },
    environment: QUICK,
  };
  await release.apply("install", renderChart(CHART, values));
  assert.deepEqual(Object.keys(voters(release)), ["etcd-0", "etcd-1", "etcd-2"]);
  // The hash that the archive's member reported for its last state.
  for (const ordinal of [0, 1, 2])
    assert.match(release.etcdctl(ordinal, "endpoint", "hashkv"), /, 2294259907\b/);
  release.etcdctl(0, "put", "greeting", "hello");

  // Pod 0 joins instead of restoring again, even if the installation did not record the cluster.
  release.objects.delete("etcd-bootstrapped");
  await release.deletePod(0);
  release.deleteVolume(0);
  release.createPod(0);
  await release.ready();
  assert.equal(release.etcdctl(0, "get", "greeting"), "greeting\nhello\n");
});

test("a release with TLS and auth survives lost volumes and scales in both directions", {
  skip,
}, async () => {
  await using release = await LocalRelease.create();
  const ca = new OpensslCa(release.path);
  const addresses = ["127.0.0.1", ...[0, 1, 2].map(podAddress)];
  const alternativeNames = addresses.map((address) => `IP:${address}`).join();
  const { cert, key } = ca.issue({ name: "member", commonName: "member", alternativeNames });
  const read = (path: string) => readFileSync(path, "utf8");
  release.objects.set("tls", {
    "tls.crt": read(cert),
    "tls.key": read(key),
    "ca.crt": read(ca.cert),
  });
  release.objects.set("root", { password: "secret" });
  const render = (members: number, ...flags: string[]) =>
    renderChart(CHART, { ...FEATURES, members, environment: QUICK }, ...flags);
  const upgrade = (members: number) => release.apply("upgrade", render(members, "--is-upgrade"));
  const root = "--user=root:secret";

  await release.apply("install", render(3));
  release.etcdctl(0, "put", "greeting", "hello");
  release.etcdctl(0, "user", "add", "root:secret");
  release.etcdctl(0, "auth", "enable");
  assert.match(release.output(0), /"method":"[^"]*Put"/);
  const before = voters(release, root);
  assert.deepEqual(Object.keys(before), ["etcd-0", "etcd-1", "etcd-2"]);

  // The pod that bootstrapped the cluster loses its volume while all other pods are down.
  for (const ordinal of [0, 1, 2]) await release.deletePod(ordinal);
  release.deleteVolume(0);
  release.createPod(0);
  await until(async () => /waiting to join|bootstrapping/.test(release.output(0)), {
    limitMs: HANG_LIMIT_MS,
    what: "the first attempt",
  });
  assert.doesNotMatch(release.output(0), /bootstrapping/);
  for (const ordinal of [1, 2]) release.createPod(ordinal);
  await release.ready();
  const after = voters(release, root);
  assert.notEqual(after["etcd-0"], before["etcd-0"]);
  assert.deepEqual({ ...after, "etcd-0": "" }, { ...before, "etcd-0": "" });

  // While pod 1 is down, removing pod 2 would cause a loss of quorum.
  await release.deletePod(1);
  await assert.rejects(upgrade(2), /scale-down failed.*unhealthy voters first: etcd-1/s);
  release.createPod(1);
  await release.ready();
  await upgrade(1);
  assert.deepEqual(Object.keys(voters(release, root)), ["etcd-0"]);

  // The volumes of the removed members are reused.
  await upgrade(3);
  assert.deepEqual(Object.keys(voters(release, root)), ["etcd-0", "etcd-1", "etcd-2"]);
  assert.equal(release.etcdctl(2, "get", "greeting", root), "greeting\nhello\n");

  // Two volumes are lost, and the cluster is recovered from the third.
  const memberId = voters(release, root)["etcd-1"];
  for (const ordinal of [0, 2]) {
    await release.deletePod(ordinal);
    release.deleteVolume(ordinal);
  }
  const values = { ...FEATURES, environment: QUICK, recover: { memberId } };
  await release.apply("upgrade", renderChart(CHART, values, "--is-upgrade", "--no-hooks"), [1]);
  const recovered = voters(release, root);
  assert.notEqual(recovered["etcd-1"], memberId);
  assert.equal(release.etcdctl(0, "get", "greeting", root), "greeting\nhello\n");

  // The value has no further effect, even if the survivor starts while the others are down.
  for (const ordinal of [0, 1, 2]) await release.deletePod(ordinal);
  for (const ordinal of [0, 1, 2]) release.createPod(ordinal);
  await release.ready();
  assert.deepEqual(voters(release, root), recovered);
});

test("a release of chart 0.1.0 can be upgraded with --reuse-values and scaled up", {
  skip,
}, async () => {
  await using release = await LocalRelease.create();
  const released = renderChart(RELEASED_CHART, { members: 1 });
  await release.apply("install", released);
  release.etcdctl(0, "put", "greeting", "hello");
  const before = voters(release);

  // --reuse-values replaces the new chart's default values with those of the previous release.
  const chart = join(release.path, "chart");
  cpSync(CHART, chart, { recursive: true });
  cpSync(join(RELEASED_CHART, "values.yaml"), join(chart, "values.yaml"));
  const upgraded = renderChart(chart, { members: 2, environment: QUICK }, "--is-upgrade");
  const immutable = ({ replicas: _, template: __, ...fields }: ReturnType<typeof statefulSetOf>) =>
    fields;
  assert.deepEqual(immutable(statefulSetOf(upgraded)), immutable(statefulSetOf(released)));
  assert.doesNotMatch(JSON.stringify(upgraded), /"ETCD_JOIN_BOOTSTRAP_MEMBER":"etcd/);

  await release.apply("upgrade", upgraded);
  assert.equal(voters(release)["etcd-0"], before["etcd-0"]);
  assert.equal(release.etcdctl(1, "get", "greeting"), "greeting\nhello\n");
});
