/**
 * Spring Cloud Consul and Consul's Go client. Their builds download dependencies, so these tests run
 * only with KVORUM_SLOW_PEERS=1.
 */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { until } from "@kvorum/base/testing";
import {
  freePorts,
  PeerProcess,
  repositoryRoot,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { startWithChecker } from "./testing/consul-member.ts";

const run = promisify(execFile);
const testdata = join(repositoryRoot, "packages/features/discovery/testdata");
const skip = process.env["KVORUM_SLOW_PEERS"] !== "1" && "set KVORUM_SLOW_PEERS=1 to run it";

// The two major versions use different HTTP clients.
for (const { discovery, config, boot } of [
  { discovery: "4.3.1", config: "4.3.0", boot: "3.5.8" },
  { discovery: "5.1.0", config: "5.1.0", boot: "4.2.0" },
]) {
  test(`Spring Cloud Consul ${discovery} registers, is checked, discovers a peer and reloads its configuration`, {
    skip: skip || skipWithout("mvn", "java"),
  }, async (t) => {
    const build = TemporaryDirectory.create({ name: "spring" });
    t.after(() => build.remove());
    await run("mvn", [
      "-q",
      "-B",
      "-f",
      join(testdata, "spring-app/pom.xml"),
      "compile",
      "dependency:copy-dependencies",

      `-Ddiscovery.version=${discovery}`,
      `-Dconfig.version=${config}`,
      `-Dboot.version=${boot}`,
      `-Doutput=${build.path}`,
    ]);
    const { ok, output, port } = await startWithChecker(t);
    await ok("PUT kv/config/orders/greeting", { body: "hello" });
    const [ordersPort, stockPort] = await freePorts(2);
    const startApp = (name: string, serverPort: number, ...settings: string[]) => {
      const app = new PeerProcess("java", [
        "-XX:TieredStopAtLevel=1",
        "-XX:+UseSerialGC",
        "-cp",
        ["classes", "dependency/*"].map((path) => join(build.path, path)).join(delimiter),
        "example.App",

        `--spring.application.name=${name}`,
        "--server.address=127.0.0.1",
        `--server.port=${serverPort}`,
        `--spring.config.import=consul:127.0.0.1:${port}`,
        ...[
          "host=127.0.0.1",
          `port=${port}`,
          "discovery.hostname=127.0.0.1",
          "discovery.query-passing=true",
          ...settings,
        ].map((setting) => `--spring.cloud.consul.${setting}`),
      ]);
      t.after(() => app.stop());
      return app;
    };
    const orders = startApp("orders", ordersPort!, "discovery.health-check-interval=1s");
    const stock = startApp("stock", stockPort!, "discovery.heartbeat.enabled=true");
    const get = async (path: string) =>
      (await fetch(`http://127.0.0.1:${ordersPort}/${path}`)).text();
    const checksOf = async (service: string) =>
      (await ok(`GET health/checks/${service}`)).json.map(
        ({ Status, Type }: Record<string, string>) => `${Type} ${Status}`,
      );

    await orders.eventually(async () =>
      assert.deepEqual(await checksOf("orders"), ["http passing"]),
    );
    await stock.eventually(async () => assert.deepEqual(await checksOf("stock"), ["ttl passing"]));
    assert.equal(await get("instances/stock"), `["http://127.0.0.1:${stockPort}"]`);
    assert.equal(await get("greeting"), "hello");
    await ok("PUT kv/config/orders/greeting", { body: "bonjour" });
    await orders.eventually(async () => assert.equal(await get("greeting"), "bonjour"));
    await ok("DELETE kv/config/orders/greeting");
    await ok("PUT kv/config/application/greeting", { body: "hola" });
    await orders.eventually(async () => assert.equal(await get("greeting"), "hola"));
    assert.doesNotMatch(output.join(""), /rejected a request/);

    await stock.stop("SIGTERM");
    assert.deepEqual((await ok("GET health/service/stock")).json, []);
    assert.equal(await get("instances/stock"), "[]");
    await orders.stop("SIGKILL");
    await until(async () => (await checksOf("orders"))[0] === "http critical");
  });
}

test("Consul's Go client registers, blocks, and uses keys", {
  skip: skip || skipWithout("go"),
}, async (t) => {
  const { port } = await startWithChecker(t);
  const env = { ...process.env, CONSUL_HTTP_ADDR: `127.0.0.1:${port}` };
  const { stdout } = await run("go", ["run", "."], { cwd: join(testdata, "go-client"), env });
  assert.deepEqual(stdout.trim().split("\n"), [
    "passing: 0",
    "woken: 127.0.0.1 80 passing",
    "checks: 3 maintenance",
    "node: web",
    "services: map[]",
    "cas: true false",
    "list: blue [app/]",
    "session: <nil>",
  ]);
});
