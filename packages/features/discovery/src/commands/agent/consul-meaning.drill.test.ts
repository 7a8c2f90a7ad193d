/** Loads omitted, unusual and invalid values of each field in a real Consul agent, and compares. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { CatalogError, listingOf } from "@kvorum/catalog";
import { skipWithout, startConsul, TemporaryDirectory } from "@kvorum/testkit";
import { defaultNode } from "./config.ts";
import { withConsulServices } from "./consul-config.ts";
import { parseConsulFile } from "./consul-file.ts";

const HOST = "127.0.0.1";
// With this interval, Consul runs no check during the test.
const interval = "9999h";
const TTL = { ttl: "1h" };
const KINDS = {
  ttl: TTL,
  script: { args: ["true"], interval },
  http: { http: `http://${HOST}:1/`, interval },
  tcp: { tcp: `${HOST}:1`, interval },
  grpc: { grpc: `${HOST}:1/web`, interval },
};
const DURATIONS = ["", "0", "0s", "-1s", "1ns", "1.5h", "999h", "soon", 5];
const COUNTS = [0, -1, 3, 1000, 1.5, "2"];

const SERVICE_VALUES = {
  id: ["", "a b", "a/b", "é", 7],
  name: [undefined, "", "A_b.c d", "a/b", 7],
  tags: [[], ["", "a", "a"], "a", [1]],
  address: ["", "db.example", "::1", "[::1]", "0.0.0.0", "db:80", "a b"],
  port: [undefined, 0, -1, 65_536, 80.5, "80"],
  meta: [{}, { a: "" }, { a: 1 }, { "a.b": "c" }],
  weights: [{}, { passing: 10 }, { warning: 5 }, { warning: 0 }, { passing: 0 }, { passing: 1e5 }],
  enable_tag_override: [true, "true"],
  tagged_addresses: [{}, { wan: {} }, { wan: { address: "a" } }, { wan: { port: 1 } }],
  token: ["", "secret"],
  kind: ["", "typical"],
  check: [{}, { name: "only" }, [TTL]],
  checks: [[], [{}], [{}, TTL], [TTL, { ...TTL, id: "x" }, TTL], Array(9).fill(TTL)],
};

const CHECK_VALUES = {
  id: ["", "a/b c"],
  name: ["", "title"],
  notes: ["n".repeat(3000)],
  status: ["", "passing", "warning", "maintenance", "Passing"],
  service_id: ["", "other"],
  token: ["secret"],
  shell: ["/bin/sh"],
  args: [[], "true"],
  http: ["", "/health", `${HOST}:1`, `ftp://${HOST}:1`, `http://a:b@${HOST}:1`],
  tcp: ["", HOST, ":1"],
  grpc: ["", HOST],
  grpc_use_tls: [true],
  method: ["", "post", "PUT"],
  body: ["text"],
  header: [{}, { a: [] }, { a: ["b", "c"] }, { a: "b" }, { Connection: ["close"] }, { a: ["é"] }],
  tls_skip_verify: [true],
  output_max_size: [0, 10],
  ttl: ["", "0s", "-1s", "1.5h"],
  interval: ["", "0s", "-1s", 5],
  timeout: DURATIONS,
  deregister_critical_service_after: DURATIONS,
  success_before_passing: COUNTS,
  failures_before_critical: COUNTS,
};

const variants = (base: object, table: Record<string, unknown[]>): object[] =>
  Object.entries(table).flatMap(([field, values]) =>
    [null, ...values].map((value) => ({ ...base, [field]: value })),
  );

const web = { name: "web", port: 80 };
const FILES = [
  ...variants(web, SERVICE_VALUES).map((service) => ({ service })),
  ...Object.values(KINDS)
    .flatMap((kind) => variants(kind, CHECK_VALUES))
    .map((check) => ({ service: { ...web, check } })),
  ...variants({ ...KINDS.tcp, id: "c" }, { id: [""], name: ["n"], service_id: ["web", "x"] }).map(
    (check) => ({ service: web, check }),
  ),
  { service: { ...web, check: TTL, checks: [KINDS.script, KINDS.tcp] } },
  { service: web, services: [{ ...web, port: 81 }] },
  { check: { ...KINDS.tcp, id: "c", name: "a" }, checks: [{ ...KINDS.http, id: "c", name: "b" }] },
];

/** The errors for the definitions that the manual lists as unsupported. */
const UNSUPPORTED = [
  /set exactly one of|"Check\.(http|tcp|grpc)" is not supported/,
  /"port":(-1|65536).*Port must be/,
  /at most 8 items|must be printable ASCII|"http".*A check method other than/,
];

/**
 * The manual's differences for addresses: a port is split off, a wildcard becomes the node's address,
 * and an unusable one skips the service.
 */
function withParsedAddresses<Meaning extends { services: unknown[][] }>(meaning: Meaning): Meaning {
  const services = meaning.services
    .filter((fields) => !fields.includes("a b", 2))
    .map((fields) =>
      fields.map((field) => (field === "db:80" ? "db" : field === "0.0.0.0" ? HOST : field)),
    );
  return { ...meaning, services };
}

function meaningInKvorum(text: string) {
  const base = defaultNode({ name: "n", address: () => HOST });
  const node = withConsulServices(base, [parseConsulFile("file.json", text)], () => {});
  const services = node.services.map(({ id, service, definition }) => {
    const { host, port, tags, metadata } = listingOf(definition);
    const { weight, warningWeight, extra } = definition;
    const fields = [
      host,
      port,
      tags,
      metadata,
      weight,
      warningWeight,
      extra["enableTagOverride"] === true,
    ];
    return [decodeURIComponent(id.slice(0, -2)), service, ...fields];
  });
  const checks = [...node.checks, ...node.services.flatMap(({ definition }) => definition.checks)];
  const rows = checks.map(({ id, name, initialState, type }) => [
    id,
    name,
    initialState,
    type === "ttl",
  ]);
  return { services, checks: rows.sort() };
}

/** Returns null if Consul rejects the file. */
async function meaningInConsul(url: string, path: string, text: string) {
  const load = async (contents: string) => {
    writeFileSync(path, contents);
    const response = await fetch(`${url}/v1/agent/reload`, { method: "PUT" });
    await response.text();
    return response.ok;
  };
  // Otherwise, a check would keep the state that it had in the previous file.
  assert.ok(await load("{}"));
  if (!(await load(text))) return null;
  const list = async (name: string) => {
    const body = JSON.parse(await (await fetch(`${url}/v1/agent/${name}`)).text());
    return Object.keys(body).map((id) => body[id]);
  };
  const services = (await list("services")).map((one) => [
    ...[
      one.ID,
      one.Service,
      one.Address.replace(/[[\]]/g, "") || HOST,
      one.Port,
      one.Tags,
      one.Meta,
    ],
    ...[one.Weights.Passing, one.Weights.Warning, one.EnableTagOverride],
  ]);
  const checks = (await list("checks")).map((one) => [
    one.CheckID,
    one.Name || one.CheckID,
    // An unknown status is not passing in either product.
    /^(passing|warning)$/.test(one.Status) ? one.Status : "critical",
    one.Type === "ttl",
  ]);
  return { services, checks: checks.sort() };
}

test("a file that Consul loads has the same meaning, or uses a listed unsupported feature", {
  skip: skipWithout("consul"),
}, async (t) => {
  using directory = TemporaryDirectory.create({ name: "consul.d" });
  const consul = await startConsul([
    `-config-dir=${directory.path}`,
    "-enable-local-script-checks",
  ]);
  t.after(() => consul.process.stop());
  const differences: string[] = [];
  let loaded = 0;
  for (const text of FILES.map((file) => JSON.stringify(file))) {
    const expected = await meaningInConsul(consul.url, join(directory.path, "file.json"), text);
    if (expected !== null) loaded++;
    try {
      const actual = meaningInKvorum(text);
      if (expected === null || isDeepStrictEqual(actual, withParsedAddresses(expected))) continue;
      differences.push(`${text.slice(0, 200)}: ${JSON.stringify({ expected, actual })}`);
    } catch (error) {
      if (!(error instanceof CatalogError)) throw error;
      if (expected === null || UNSUPPORTED.some((pattern) => pattern.test(text + error.message)))
        continue;
      differences.push(`${text.slice(0, 200)}: ${error.message}`);
    }
  }
  assert.ok(differences.length === 0, differences.join("\n"));
  assert.ok(loaded > FILES.length / 2);
});
