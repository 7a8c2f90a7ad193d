import assert from "node:assert/strict";
import { test } from "node:test";
import { runKvorum, startTestMember } from "@kvorum/testkit/features";

const field = (number: number, ...parts: (string | Buffer)[]): Buffer => {
  const bytes = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return Buffer.concat([Buffer.of(8 * number + 2, bytes.length), bytes]);
};
const stored = (apiVersion: string, kind: string, ...fields: Buffer[]): Buffer =>
  Buffer.concat([
    Buffer.from("k8s\0"),
    field(1, field(1, apiVersion), field(2, kind)),
    field(2, field(1, field(1, "a")), ...fields),
  ]);

test("a prefix prints every readable object, and reports the others", async (t) => {
  const { url, etcd } = await startTestMember(t);
  const secret = stored("v1", "Secret", field(2, field(1, "password"), field(2, "hunter2")));
  const values = [
    secret,
    '{"kind":"Widget","apiVersion":"x/v1","n":9007199254740993,"s":"\\u001b\\u202e"}',
    stored("x/v9", "Future"),
    stored("v1", "ConfigMap", field(15, "new")),
    "k8s:enc:aescbc:v1:key1:x",
    secret.subarray(0, -3),
    "text",
  ];
  for (const [i, value] of values.entries()) await etcd.bytes().put(`r/${i}`, Buffer.from(value));
  const get = (...words: string[]) =>
    runKvorum(["kubernetes", "get", `--endpoints=${url}`, ...words]);
  const { exit, stdout, stderr } = await get("r/", "--prefix");
  assert.equal(exit, 1);
  assert.deepEqual(stdout.split("---\n").slice(0, 3), [
    'apiVersion: v1\ndata:\n  password: <masked>\nkind: Secret\nmetadata:\n  name: a\n  resourceVersion: "2"\n',
    'apiVersion: x/v1\nkind: Widget\n"n": 9007199254740993\ns: "\\e\\u202E"\n',
    'apiVersion: x/v9\nkind: Future\nmetadata:\n  name: a\n  resourceVersion: "4"\n',
  ]);
  assert.match(
    stderr,
    /masked.*\nr\/2: Only the metadata.*\nr\/3: Some fields.*\nr\/4.*aescbc\nr\/5.*truncated.*\nr\/6.*not a Kubernetes object\n$/,
  );
  await etcd.delete("r/0");
  assert.match((await get("r/0")).stderr, /does not exist/);
  const past = await get("r/0", "--rev=2", "--show-secrets", "-w", "json");
  assert.equal(JSON.parse(past.stdout).data.password, btoa("hunter2"));
  const input = `${secret.toString("latin1")}\n`;
  assert.match((await runKvorum(["kubernetes", "decode"], { input })).stdout, /^kind: Secret$/m);
});
