/** Upgrades from chart 0.4.0, which defined each overridden variable twice. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import {
  RELEASES,
  repositoryRoot,
  skipWithout,
  skipWithoutRelease,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { ApiServer, HELM_PROGRAMS } from "./api-server.ts";
import { liveSettings, OVERRIDES, SELF_REFERENCE } from "./live-settings.ts";

const CHART = join(repositoryRoot, "deploy/chart");
const RELEASE = RELEASES.find(({ version }) => version === "0.4.0")!;
const skip = skipWithout("kube-apiserver", ...HELM_PROGRAMS) || skipWithoutRelease(RELEASE);

test("an upgrade keeps the overrides of chart 0.4.0, or says why it cannot", { skip }, async () => {
  using directory = TemporaryDirectory.create({ name: "chart" });
  const input = execFileSync("git", ["archive", `${RELEASE.commit}:deploy/chart`], {
    cwd: repositoryRoot,
  });
  execFileSync("tar", ["-x", "-C", directory.path], { input });
  await using server = await ApiServer.start();

  for (const helm of HELM_PROGRAMS) {
    const install = (name: string, environment: object) => {
      server.helm("helm-3", { environment }, "install", name, directory.path, "--no-hooks");
      return liveSettings(server, name);
    };
    const upgrade = async (name: string, environment: object) => {
      server.helm(helm, { environment }, "upgrade", name, CHART, "--no-hooks");
      return await liveSettings(server, name);
    };

    const plain = `${helm}-plain`;
    const settings = await install(plain, OVERRIDES);
    assert.deepEqual(await upgrade(plain, OVERRIDES), settings);
    for (const added of [{ ETCD_LOG_LEVEL: "debug" }, { ETCD_DATA_DIR: "/var/lib/etcd/a" }])
      assert.deepEqual(await upgrade(plain, { ...OVERRIDES, ...added }), { ...settings, ...added });
    await assert.rejects(upgrade(plain, {}), /twice.*--cascade=orphan/);

    const name = `${helm}-reference`;
    const environment = { ...OVERRIDES, ...SELF_REFERENCE };
    const before = await install(name, environment);
    assert.match(before["ETCD_ADVERTISE_CLIENT_URLS"]!, /^http:\/\/POD\.[^,]*,[^,]*example:2379$/);
    assert.deepEqual(await upgrade(name, environment), before);
    const quota = { ETCD_QUOTA_BACKEND_BYTES: "4294967296" };
    await assert.rejects(upgrade(name, { ...environment, ...quota }), /twice.*--cascade=orphan/);
    await server.send("DELETE", `/apis/apps/v1/namespaces/default/statefulsets/${name}`);
    assert.deepEqual(await upgrade(name, { ...environment, ...quota }), { ...before, ...quota });
    assert.deepEqual(await upgrade(name, environment), before);
  }
});
