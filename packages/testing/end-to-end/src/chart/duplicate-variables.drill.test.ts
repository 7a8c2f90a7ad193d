import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { repositoryRoot, skipWithout } from "@kvorum/testkit";
import { ApiServer, HELM_PROGRAMS } from "./api-server.ts";
import { liveSettings, OVERRIDES, SELF_REFERENCE } from "./live-settings.ts";

const CHART = join(repositoryRoot, "deploy/chart");
const skip = skipWithout("kube-apiserver", ...HELM_PROGRAMS);

test("a duplicate variable stops an upgrade until the StatefulSet is deleted", {
  skip,
}, async () => {
  await using server = await ApiServer.start();
  const values = { environment: { ...OVERRIDES, ...SELF_REFERENCE } };
  for (const helm of HELM_PROGRAMS) {
    const upgrade = async () => {
      server.helm(helm, values, "upgrade", "--install", helm, CHART, "--no-hooks");
      return await liveSettings(server, helm);
    };
    const before = await upgrade();
    assert.match(before["ETCD_ADVERTISE_CLIENT_URLS"]!, /^http:\/\/POD\.[^,]*,[^,]*example:2379$/);

    const path = `/apis/apps/v1/namespaces/default/statefulsets/${helm}`;
    const installed = JSON.parse(await server.send("GET", path));
    const { env } = installed.spec.template.spec.containers[0];
    env.push(env.at(-1));
    // The API server stores the duplicate, and `send` rejects because of its warning.
    await assert.rejects(server.send("PUT", path, installed), /: 200 .*hides previous definition/);
    await assert.rejects(upgrade(), /twice.*--cascade=orphan/);

    await server.send("DELETE", path);
    assert.deepEqual(await upgrade(), before);
  }
});
