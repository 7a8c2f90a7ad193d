/** Runs every feature in the bundles of dist. The release tests cover the packaged forms. */

import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts, repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";
import { commandForm, type Form, tourFeatures, tourJoin } from "./feature-tour.ts";

const load = createRequire(join(repositoryRoot, "package.json"));

const embedded: Form = {
  async start(flags) {
    const directory = TemporaryDirectory.create({ name: "embedded" });
    const [url, peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    const member = await load("kvorum/server").startMember({
      flags: {
        "data-dir": join(directory.path, "data"),
        "listen-client-urls": url,
        "advertise-client-urls": url,
        "listen-peer-urls": peerUrl,
        "initial-advertise-peer-urls": peerUrl,
        ...("join" in flags ? {} : { "initial-cluster": `default=${peerUrl}` }),
        ...flags,
      },
    });
    return { url: url!, stop: () => member.stop().finally(() => directory.remove()) };
  },
};

const testServer: Form = {
  isInMemory: true,
  async start(flags) {
    const server = await load("kvorum/testing").startEtcd({ flags });
    return { url: server.url, stop: () => server.stop() };
  },
};

const command = commandForm(join(repositoryRoot, "bin/etcd"));

test("every feature works in the etcd command", () => tourFeatures(command));
test("every feature works in kvorum/server", () => tourFeatures(embedded));
test("every feature that needs no disk works in kvorum/testing", () => tourFeatures(testServer));
test("--join works in the etcd command", () => tourJoin(command));
test("--join works in kvorum/server", () => tourJoin(embedded));
