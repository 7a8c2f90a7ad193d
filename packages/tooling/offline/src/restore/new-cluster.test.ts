import assert from "node:assert/strict";
import { test } from "node:test";
import { newCluster } from "./new-cluster.ts";

test("whitespace around the entries of --initial-cluster changes neither names nor IDs", async () => {
  const [a, b] = ["http://127.0.0.1:1", "http://127.0.0.1:2"];
  const parse = (name: string, initialCluster: string) =>
    newCluster({ name, initialCluster, token: "t", peerUrls: [b] });
  const expected = await parse("b", `a=${a},b=${b}`);
  for (const name of ["b", " b"])
    assert.deepEqual(await parse(name, `a=${a}, b=${b},\n`), expected);
});
