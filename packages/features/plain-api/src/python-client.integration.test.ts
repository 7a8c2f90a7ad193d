import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { findProgram, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { startWithApi } from "@kvorum/testkit/features";

const GENERATOR = "openapi-python-client";

const PROGRAM = `
import sys
from kvorum import Client
from kvorum.api.default import run_transaction
from kvorum.models import *

body = Transaction(
    if_=[Condition(key="old/a", version=0, is_=ConditionIs.GREATER)],
    do=[
        PutOperation(put="new", value="\\u00c5land"),
        DeleteOperation(delete=KeyRange(prefix="old/")),
        TransactionOperation(transaction=Transaction(do=[GetOperation(get="other")])),
    ],
)
result = run_transaction.sync(client=Client(base_url=sys.argv[1]), body=body)
print(result.succeeded, result.results[1]["deleted"])
`;

test("a Python client that is generated from the OpenAPI document runs a transaction", {
  skip: skipWithout(GENERATOR),
}, async (t) => {
  const { api, url } = await startWithApi(t);
  const directory = TemporaryDirectory.create({ name: "python-client" });
  t.after(() => directory.remove());
  const run = (program: string, ...args: string[]) =>
    promisify(execFile)(program, args, { cwd: directory.path, signal: t.signal });
  const { json } = await api.send("GET /openapi.json");
  writeFileSync(join(directory.path, "openapi.json"), JSON.stringify(json));
  writeFileSync(join(directory.path, "config.json"), JSON.stringify({ post_hooks: [] }));
  const flags = ["--path=openapi.json", "--config=config.json", "--output-path=kvorum"];
  await run(GENERATOR, "generate", ...flags, "--meta=none", "--fail-on-warning");
  await api.put("old/a", "1");
  // The generator's interpreter has the libraries that the generated client needs.
  const python = /^#!(.*)/.exec(readFileSync(findProgram(GENERATOR)!, "utf8"))![1]!;
  assert.equal((await run(python, "-c", PROGRAM, `${url}/api/v1`)).stdout, "True 1\n");
  assert.equal((await api.send("GET /keys/new?format=json")).json.value, "Åland");
});
