/** Checks that a member accepts the settings in the files of `deploy`. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { realClock, realTimers } from "@kvorum/base/testing";
import type { Certificate } from "@kvorum/net";
import { parse } from "yaml";
import type { Environment } from "../config/environment.ts";
import { environmentName, flagNames } from "../config/flags.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { checkAddressByName } from "../tls/client-identity.ts";
import { decideStart } from "./start-command.ts";

function deployFile(name: string): string {
  return readFileSync(new URL(`../../../../../deploy/${name}`, import.meta.url), "utf8");
}

/** Returns the resulting configuration, and asserts that no setting is unknown or deprecated. */
function settingsOf(environment: Environment, ...flags: readonly string[]): ServerConfig {
  let log = "";
  const decision = decideStart({
    argv: ["etcd", ...flags],
    environment,
    platform: { operatingSystem: "linux", goArchitecture: "amd64", nodeVersion: "v20.19.0" },
    clock: realClock,
    timers: realTimers,
    readFile: (path) => readFileSync(path),
    writeStdout: () => undefined,
    writeStderr: () => undefined,
    defaultHost: () => null,
    sink: { write: (text) => void (log += text), flush(): void {}, close(): void {} },
  });
  assert.ok(decision.action === "start", log);
  assert.doesNotMatch(log, /unrecognized|deprecated|has no effect/);
  return decision.config;
}

test("the compose file starts members that list each other", () => {
  const { services, volumes } = parse(deployFile("compose.yaml"), { merge: true }) as {
    services: { [name: string]: { environment: Environment; volumes: string[] } };
    volumes: { [name: string]: null };
  };
  const names = Object.keys(services);
  assert.equal(names.length, 3);
  for (const [name, service] of Object.entries(services)) {
    const config = settingsOf(service.environment);
    assert.equal(config.name, name);
    const cluster = names.map((member) => `${member}=http://${member}:2380`);
    assert.equal(config.initialCluster, cluster.join());
    assert.ok(service.volumes[0]!.split(":")[0]! in volumes);
  }
});

test("the example configuration file is accepted unchanged", () => {
  const path = fileURLToPath(
    new URL("../../../../../deploy/archive/etcd.conf.yml", import.meta.url),
  );
  assert.equal(settingsOf({}, "--config-file", path).name, "infra0");
});

// The tests in testkit/src/chart check the variables of the Helm chart.
test("the systemd unit sets only variables that exist", () => {
  const unit = deployFile("archive/etcd.service");
  const names = [...unit.matchAll(/=(ETCD_[A-Z_]+)=/g)].map((match) => match[1]!);
  assert.ok(names.length > 0);
  const known = new Set(flagNames.map(environmentName));
  assert.deepEqual(
    names.filter((name) => !known.has(name)),
    [],
  );
});

test("a certificate with the chart's DNS names passes the peer address check", async () => {
  const names = [...deployFile("chart/values.yaml").matchAll(/^# {3}(\S+)$/gm)].map((match) =>
    match[1]!.replace("<release>", "etcd").replace("<namespace>", "prod"),
  );
  const client = {
    extensions: { alternativeNames: { dnsNames: names } },
  } as unknown as Certificate;
  // In Kubernetes, a reverse lookup of a pod's address returns only its fully qualified name.
  const resolver = {
    listed: () => [],
    reverse: async () => ["etcd-0.etcd-peers.prod.svc.cluster.local"],
    addresses: async () => ["10.96.0.1"],
  };
  await checkAddressByName(client, "10.244.0.7", resolver, new AbortController().signal);
  assert.ok(names.includes("*.etcd-peers.prod.svc"), "the names cover the members' URLs");
});
