import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { freePorts, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { runKvorum, startTestMember } from "@kvorum/testkit/features";
import { manifests } from "./testing/manifests.ts";

/** Starts kube-apiserver, and returns a function that runs kubectl. */
async function startApiserver(t: TestContext, etcdUrl: string) {
  const directory = TemporaryDirectory.create({ name: "apiserver" });
  const file = (name: string, contents: string | Buffer): string => {
    writeFileSync(join(directory.path, name), contents);
    return join(directory.path, name);
  };
  const [[port], token] = [await freePorts(1), randomUUID()];
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const key = file("accounts.key", privateKey.export({ type: "pkcs8", format: "pem" }));
  const flags = [
    `--etcd-servers=${etcdUrl}`,
    `--cert-dir=${directory.path}`,
    `--token-auth-file=${file("tokens.csv", `${token},test,1,system:masters\n`)}`,
    `--service-account-key-file=${key}`,
    `--service-account-signing-key-file=${key}`,
    "--service-account-issuer=https://localhost",
    "--bind-address=127.0.0.1",
    "--advertise-address=127.0.0.1",
    `--secure-port=${port}`,
    "--endpoint-reconciler-type=none",
    "--service-cluster-ip-range=127.9.0.0/24",
    "--watch-cache=false",
  ];
  const child = spawn("kube-apiserver", flags, { stdio: ["ignore", "ignore", "pipe"] });
  const closed = once(child, "close");
  let log = "";
  child.stderr.setEncoding("utf8").on("data", (more: string) => {
    log = (log + more).slice(-4000);
  });
  t.after(async () => {
    child.kill("SIGKILL");
    await closed;
    directory.remove();
  });
  const connection = [
    `--kubeconfig=${file("kubeconfig", "")}`,
    `--cache-dir=${directory.path}`,
    `--server=https://127.0.0.1:${port}`,
    `--certificate-authority=${join(directory.path, "apiserver.crt")}`,
    `--token=${token}`,
  ];
  const kubectl = async (...args: string[]) =>
    (await promisify(execFile)("kubectl", [...connection, ...args], { signal: t.signal })).stdout;
  while (!(await kubectl("get", "--raw=/readyz").catch(() => null))) {
    assert.equal(child.exitCode, null, log);
    await sleep(1000, null, { signal: t.signal });
  }
  return { kubectl, file };
}

test(`the output equals kubectl's for ${manifests.length} kinds, and Secrets are masked`, {
  skip: skipWithout("kube-apiserver") || skipWithout("kubectl"),
  timeout: 300_000,
}, async (t) => {
  const { url } = await startTestMember(t);
  const { kubectl, file } = await startApiserver(t, url);
  const items = manifests.map(({ object }) => object);
  const list = file("list.json", JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  const flags = ["--output=yaml", "--show-managed-fields"];
  // Unlike `get`, `create` prints each object as its own document, without further indentation.
  const created = await kubectl(
    "create",
    "--validate=false",
    "--save-config",
    "-f",
    list,
    ...flags,
  );
  const get = (...words: string[]) =>
    runKvorum(["kubernetes", "get", `--endpoints=${url}`, ...words]);
  const documents = created.split(/^---\n/m);
  assert.equal(documents.length, manifests.length);
  for (const [index, { key, object }] of manifests.entries()) {
    await t.test(object.kind, async () => {
      const { stdout, stderr } = await get(key, "--show-secrets", "--show-managed-fields");
      // A new claim is stored without a phase. The API server adds this default when it reads it.
      const stored =
        object.kind === "PersistentVolumeClaim"
          ? documents[index]!.replace("status:\n  phase: Pending\n", "status: {}\n")
          : documents[index]!;
      assert.deepEqual((stderr + stdout).split("\n"), stored.split("\n"));
    });
  }
  assert.equal(
    (await get("/registry/deployments/", "--prefix")).stdout,
    await kubectl("get", "deployment", "sample", "--output=yaml"),
  );
  const secret = await get("/registry/secrets/default/sample");
  assert.match(secret.stdout, /password: <masked>/);
  assert.doesNotMatch(secret.stdout, RegExp(`hunter2|${btoa("hunter2")}`));
});
