import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { startCatalogCluster } from "../../testing/catalog-cluster.ts";

const CATALOG = { "enable-catalog": true };

test("service commands register, show, drain and deregister instances", async (t) => {
  const { succeed, start, keys } = await startCatalogCluster(t, {
    ...CATALOG,
    "catalog-prefix": "/s/",
  });
  assert.equal(await succeed("service list"), "No services are registered in dc1.\n");
  await succeed("service register web 10.0.0.7:80 --id a --tag v2,eu --meta zone=x --node n1");
  const watch = start("service watch web");
  await until(() => /a 10.0.0.7:80 listed\n/.test(watch.terminal.stdout));
  await succeed("service register web 10.0.0.8:80 --id b --check-ttl 10m");
  assert.equal(
    await succeed("service show web"),
    `ID  ADDRESS      LISTED  STATE     NODE  TAGS
a   10.0.0.7:80  yes     passing   n1    v2,eu
b   10.0.0.8:80  no      critical

b: check ttl is critical: no heartbeat in the last 600 s
`,
  );
  await succeed("service beat web b --state warning", "--reason=slow\u001b[2J");
  await until(async () => (await keys("/s/web/")).length === 2);
  assert.match(await succeed("service show web b"), /^ttl +ttl +warning .* slow \[2J$/m);
  await succeed("service drain web a --reason upgrade");
  assert.match(await succeed("service list"), /^web +1\/2 +0 +1 +0 +1 +eu,v2$/m);
  await until(() => /a 10.0.0.7:80 not listed: drained: upgrade/.test(watch.terminal.stdout));
  await succeed("service resume web a");
  const [first] = JSON.parse(await succeed("service show web -w json")).instances;
  assert.deepEqual([first.listed, first.metadata], [true, { zone: "x" }]);
  await succeed("service deregister web a");
  await until(() => /a deregistered/.test(watch.terminal.stdout));
  assert.equal((await watch.stop()).exit, 0);
});

test("a node is drained and resumed even if no member runs checks", async (t) => {
  const { succeed, keys } = await startCatalogCluster(t);
  await succeed("service register web 10.0.0.7:80 --node n1");
  assert.equal(await succeed("node drain n1 --reason reboot"), "n1: drained (1 instance)\n");
  await succeed("service register db 10.0.0.7:5432 --node n1");
  assert.deepEqual(await keys("services/"), []);
  assert.match(
    await succeed("node list"),
    /n1 +10.0.0.7 +no +drained +0\/2\n\nn1: drained: reboot/,
  );
  await succeed("node resume n1");
  assert.equal((await keys("services/")).length, 2);
});

test("register with a command lasts as long as the command, and returns its exit code", async (t) => {
  const { start, run, keys } = await startCatalogCluster(t);
  const line = "service register web 10.0.0.7:80";
  assert.equal((await run(line, "--", process.execPath, "-e", "process.exit(7)")).exit, 7);
  assert.match((await run(line, "--", "./no-such-file")).stderr, /command not found/);
  assert.deepEqual(await keys(""), []);
  const hungUp = start(line, "--", "sleep", "600");
  await until(() => hungUp.terminal.stderr.includes("registered"));
  hungUp.terminal.hangUp();
  await until(async () => (await keys("")).length === 0);
  assert.equal((await hungUp.stop()).exit, 129);
  const running = start(line, "--", process.execPath, "-e", "setInterval(() => {}, 1000)");
  await until(() => running.terminal.stderr.includes("registered"));
  assert.deepEqual(await keys("services/"), ["services/web/10.0.0.7:80"]);
  assert.ok((await running.stop()).exit > 128);
  assert.deepEqual(await keys(""), []);
});

test("grant gives a role exactly the permissions that an owner needs", async (t) => {
  const { etcd, succeed, run } = await startCatalogCluster(t, { ...CATALOG, "bcrypt-cost": 4 });
  for (const name of ["root", "app"]) {
    await etcd.auth.addRole(name);
    await etcd.auth.addUser(name, "pw");
    await etcd.auth.grantRole(name, name);
  }
  await succeed("service grant app web");
  await etcd.auth.enable();
  await succeed("service register web a:1 --id a --node n1 --check-ttl 1m --user app:pw");
  await succeed("service beat web a --user app:pw");
  await succeed("service beat web a --user app:pw");
  assert.equal((await run("service show web --user app:pw")).stderr, "");
  assert.match((await run("service register db a:1 --user app:pw")).stderr, /permission denied/);
  assert.match((await run("service list --user app:pw")).stderr, /try 'kvorum service show/);
});

test("mistakes are reported with their cause", async (t) => {
  const { etcd, run, server } = await startCatalogCluster(t);
  await etcd.put("services/old/1", '{"address":"a:1"}');
  const cases = [
    ["service register web localhost", 128, /needs a port/],
    ["service register web http://a:1", 128, /must be host:port/],
    ["service register web a:1 node app.js", 128, /put -- before a command/],
    ["service register web a:1 --meta zone", 128, /key=value/],
    ["service register web a:1 --check-http health", 128, /path such as \/health/],
    ["service register web a:1 --check-interval 1s", 128, /need --check-http/],
    ["service register web a:1 --check-tcp", 1, /--enable-catalog and --health-check-allow/],
    ["service show nothing", 1, /nothing is not registered in dc1/],
    ["service list --datacenter dc2", 1, /dc2 is not known; there are dc1/],
    ["service drain old 1", 1, /has no definition/],
    ["service beat old 1 --state ok", 128, /must be one of passing/],
    ["node drain typo", 1, /node typo is not known/],
    ["agent", 128, /set --config or --import/],
    ["agent --config missing.yaml", 1, /missing.yaml: no such file/],
    [`agent --import dc1=${server.url}`, 128, /name of the local data center/],
  ] as const;
  for (const [line, exit, message] of cases) {
    const result = await run(line);
    assert.match(result.stderr, message, line);
    assert.equal(result.exit, exit, line);
  }
});

test("watch -w json prints changes of tags, weight, metadata and node", async (t) => {
  const { succeed, start } = await startCatalogCluster(t, CATALOG);
  const watch = start("service watch web -w json");
  let command = "service register web 10.0.0.7:80 --id a";
  for (const [flag, printed] of [
    ["", "10.0.0.7"],
    ["--tag canary", "canary"],
    ["--weight 77", '"weight": ?77'],
    ["--meta zone=east", "east"],
    ["--node host9", "host9"],
  ] as const) {
    command = `${command} ${flag}`.trim();
    await succeed(command);
    await until(() => RegExp(printed).test(watch.terminal.stdout));
  }
  assert.equal((await watch.stop()).exit, 0);
});
