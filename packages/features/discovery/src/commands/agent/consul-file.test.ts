import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultNode } from "./config.ts";
import { withConsulServices } from "./consul-config.ts";
import { parseConsulFile } from "./consul-file.ts";

const load = (path: string, text: string, warnings: string[] = []) =>
  withConsulServices(
    defaultNode({ name: "n", address: () => "10.0.0.7" }),
    [parseConsulFile(path, text)],
    (line) => warnings.push(line),
  );

test("HCL, capitalized JSON and converted HCL describe the same node", () => {
  const check = { http: "http://localhost/", interval: "5s" };
  const [header, meta, wan] = [{ "X-A": ["b"] }, { Check: "V" }, { address: "10.9.0.1" }];
  const capitalized = {
    Node_Meta: meta,
    Service: { Name: "web", Meta: meta, TaggedAddresses: { wan }, Check: { ...check, header } },
  };
  const converted = {
    node_meta: [meta],
    service: [
      {
        name: "web",
        meta: [meta],
        tagged_addresses: [{ wan: [wan] }],
        check: [{ ...check, header: [header] }],
      },
    ],
  };
  const node = load(
    "a.hcl",
    `node_meta { Check = "V" }
    services {
      name = "web"
      meta = { Check = "V" }
      tagged_addresses "wan" { address = "10.9.0.1" }
      checks = [{ http = "http://localhost/", interval = "5s", header { X-A = ["b"] } }]
    }`,
  );
  assert.deepEqual([node.metadata, node.services[0]!.definition.metadata], [meta, meta]);
  assert.deepEqual(load("a.json", JSON.stringify(capitalized)), node);
  assert.deepEqual(load("a.hcl", JSON.stringify(converted)), node);
  assert.deepEqual(load("consul.hcl", "# Only comments").services, []);
});

test("the last definition of an ID applies, and a replaced service keeps its other checks", () => {
  const check = (id: string, port: number) =>
    `checks { id = "${id}" tcp = "localhost:${port}" interval = "5s" shell = "/bin/sh" }`;
  const web = (port: number, checks: string) =>
    `services { name = "web" port = ${port} ${checks} }`;
  const earlier = web(1, check("a", 1) + check("b", 1)) + check("host", 1);
  const warnings: string[] = [];
  assert.deepEqual(
    load("a.hcl", earlier + web(2, check("b", 2)) + check("host", 2), warnings),
    load("a.hcl", web(2, check("a", 1) + check("b", 2)) + check("host", 2)),
  );
  assert.deepEqual(warnings, [
    "a.hcl: the service web replaces the one in a.hcl",
    "a.hcl: the check b replaces an earlier one with the same ID",
    "a.hcl: the check host replaces an earlier one with the same ID",
  ]);
});

test("a check's URL without a scheme uses HTTP", () => {
  const file = (url: string) => `check { id = "c" http = "${url}" interval = "5s" }`;
  for (const url of ["localhost:80/health", "127.0.0.1", "[::1]:80?next=http://a"]) {
    const warnings: string[] = [];
    assert.deepEqual(load("a.hcl", file(url), warnings), load("a.hcl", file(`http://${url}`)));
    assert.match(warnings.join(), /check c has no scheme/);
  }
  assert.match(parseConsulFile("a.hcl", file("htps://localhost")).warnings.join(), /always fails/);
});

test("a mesh setting is named", () => {
  assert.deepEqual(parseConsulFile("a.hcl", "ui = true connect { enabled = true }").warnings, [
    "ignoring ui",
    "ignoring connect, because Kvorum has no service mesh",
  ]);
  assert.throws(
    () => load("a.hcl", 'service { name = "web" connect { sidecar_service {} } }'),
    /"web" sets connect.sidecar_service, but Kvorum has no service mesh/,
  );
});

test("credentials in a check's URL are sent as a header, and are not stored", () => {
  const check = 'http = "http://u:p%40ss@a/x", interval = "5s", service_id = "other"';
  const { definition, checks } = load("a.hcl", `service { name = "web" check { ${check} } }`)
    .services[0]!;
  assert.ok(JSON.stringify([...checks]).includes(`Basic ${btoa("u:p@ss")}`));
  assert.doesNotMatch(JSON.stringify(definition), /Basic|u:p/);
});

test("a file gets Consul's weights and check IDs", () => {
  const file = `service { name = "job" weights { passing = 10 } check { ttl = "5m" } checks = [{ id = "a" ttl = "1m" }] }`;
  const { warningWeight, checks } = load("a.hcl", file).services[0]!.definition;
  assert.deepEqual([warningWeight, checks.map(({ id }) => id)], [1, ["a", "service:job:2"]]);
  assert.deepEqual(parseConsulFile("a.hcl", file).warnings, []);
});

test("an address may have a port, which applies unless the service has its own", () => {
  for (const [fields, expected, warningsCount] of [
    ['address = "10.0.0.8:5432" port = 5432', "10.0.0.8:5432", 0],
    ['address = "db.internal:5432"', "db.internal:5432", 0],
    ['address = "[fd00::1]:5432"', "[fd00::1]:5432", 0],
    ['address = "fd00::1" port = 80', "[fd00::1]:80", 0],
    ['address = "10.0.0.8:5432" port = 6432', "10.0.0.8:6432", 1],
    ['address = "0.0.0.0:5432"', "10.0.0.7:5432", 1],
  ] as const) {
    const warnings: string[] = [];
    const [service] = load("a.hcl", `service { name = "db" ${fields} }`, warnings).services;
    assert.deepEqual([service!.definition.address, warnings.length], [expected, warningsCount]);
  }
});

test("a service without a usable host is skipped with its checks, and the others are loaded", () => {
  for (const address of ["unix:///run/db.sock", "http://db/", ":5432", "db:99999", "two words"]) {
    const warnings: string[] = [];
    const { services, checks } = load(
      "a.hcl",
      `services { name = "db" address = "${address}" }
      services { name = "web" port = 80 }
      check { id = "c" service_id = "db" tcp = "localhost:1" interval = "5s" }`,
      warnings,
    );
    assert.deepEqual(
      [services.map(({ service }) => service), checks, warnings.length],
      [["web"], [], 1],
    );
    assert.match(warnings[0]!, /^a.hcl: skipping the service db, because its address "/);
  }
});
