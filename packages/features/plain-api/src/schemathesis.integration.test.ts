/**
 * Requires `schemathesis` (PyPI, version 4) on PATH. CI does not install it, because the test takes
 * minutes.
 */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { testSeed } from "@kvorum/base/testing";
import { skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { startWithApi } from "@kvorum/testkit/features";

const SEED = String(testSeed(31));
const EXAMPLES = process.env["KVORUM_EXAMPLES"] ?? "30";

/**
 * A watch never finishes, and `wait` would stall the run. The RPC method is fixed, so that generated
 * input cannot add a member, which the cluster would then dial.
 */
const CONFIGURATION = `
[parameters]
"query.wait" = "5ms"
"path.method" = "maintenance/hashkv"

[[operations]]
include-operation-id = "watch"
enabled = false
`;

const CHECKS = [
  "not_a_server_error",
  "status_code_conformance",
  "content_type_conformance",
  "response_headers_conformance",
  "response_schema_conformance",
];

test(`schemathesis finds no response outside the OpenAPI document (seed ${SEED})`, {
  skip:
    process.env["KVORUM_SLOW_PEERS"] === "1"
      ? skipWithout("schemathesis")
      : "set KVORUM_SLOW_PEERS=1 to run it",
  timeout: 30 * 60_000,
}, async (t) => {
  const directory = TemporaryDirectory.create({ name: "schemathesis" });
  // Without --health-check-allow, the catalog makes no connections.
  const flags = ["--enable-catalog", `--audit-log-path=${join(directory.path, "audit.log")}`];
  const { api, url } = await startWithApi(t, { flags });
  for (const key of ["0", "a/b", "%FF"]) await api.put(`${key}?ttl=1h`, Uint8Array.of(0xff));
  await api.send("POST /locks/0?ttl=1h");
  t.after(() => directory.remove());
  writeFileSync(join(directory.path, "schemathesis.toml"), CONFIGURATION);
  const child = spawn(
    "schemathesis",
    [
      "run",
      `${url}/api/v1/openapi.json`,
      `--checks=${CHECKS.join(",")}`,
      "--phases=coverage,fuzzing",
      `--max-examples=${EXAMPLES}`,
      `--seed=${SEED}`,
      "--no-color",
    ],
    { cwd: directory.path, signal: t.signal },
  );
  const [stdout, stderr, [code]] = await Promise.all([
    child.stdout.toArray(),
    child.stderr.toArray(),
    once(child, "close"),
  ]);
  const output = [...stdout, ...stderr].join("");
  assert.equal(code, 0, output);
  t.diagnostic(/\d+ generated.*/.exec(output)?.[0] ?? assert.fail(output));
});
