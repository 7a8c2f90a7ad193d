import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "@kvorum/base/testing";
import { PeerProcess, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { runKvorum, startTestMember } from "@kvorum/testkit/features";

const NAMES = [..."jihgfedcba"];
const CONFIGURATION = `
http:
  routers:
    shop: &shop
      rule: "Host(\`shop.test\`) && PathPrefix(\`/\`)"
      entryPoints: [traefik]
      service: noop@internal
      middlewares: [${NAMES}]
    secure:
      <<: *shop
      priority: 7
      tls: {}
  middlewares:
${NAMES.map((name) => `    ${name}: {addPrefix: {prefix: /${name}}}`).join("\n")}
`;

test("Traefik has the same routers from a flattened file as from the file", {
  skip: skipWithout("traefik"),
}, async (t) => {
  const { url } = await startTestMember(t);
  const directory = TemporaryDirectory.create({ name: "traefik" });
  t.after(() => directory.remove());
  const file = join(directory.path, "dynamic.yaml");
  writeFileSync(file, CONFIGURATION);
  const { exit, stderr } = await runKvorum(
    ["import", file, "--flatten", "--prefix=traefik/", "--apply"],
    {
      env: { ETCDCTL_ENDPOINTS: url, ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" },
    },
  );
  assert.equal(exit, 0, stderr);
  const [port] = await freePorts(1);
  const traefik = new PeerProcess("traefik", [
    "--global.checkNewVersion=false",
    "--global.sendAnonymousUsage=false",
    "--api.insecure=true",
    `--entryPoints.traefik.address=127.0.0.1:${port}`,
    `--providers.file.filename=${file}`,
    `--providers.etcd.endpoints=${new URL(url).host}`,
    "--providers.providersThrottleDuration=10ms",
  ]);
  t.after(() => traefik.stop());
  const router = async (name: string, provider: string) => {
    const response = await fetch(`http://127.0.0.1:${port}/api/http/routers/${name}@${provider}`);
    return JSON.parse((await response.text()).replaceAll(provider, ""));
  };
  await traefik.eventually(async () => {
    for (const name of ["shop", "secure"]) {
      const expected = await router(name, "file");
      assert.equal(expected.status, "enabled");
      assert.deepEqual(await router(name, "etcd"), expected);
    }
  });
});
