import assert from "node:assert/strict";
import { test } from "node:test";
import { indentJson } from "@kvorum/key-formats/indent-json";
import { isKubernetesValue, parseKubernetes } from "@kvorum/key-formats/kubernetes";
import * as fc from "fast-check";
import { kubernetesObject } from "../../../testing/kubernetes-objects.ts";
import { detectFormat, fromHex, toHex } from "./formats.ts";
import { diffValues } from "./line-diff.ts";
import { brokenSyntax } from "./syntax-check.ts";
import { jsonToYaml, yamlError } from "./yaml.ts";

test("the format of a value is detected", () => {
  const values = ['{"a":1}', "{a", "a: 1\nb: 2", "host: 80", "\0", "\udcff", ""];
  assert.deepEqual(
    values.map((value) => detectFormat("k", value)),
    ["json", "text", "yaml", "text", "hex", "hex", "text"],
  );
});

test("indenting JSON or showing it as YAML changes no value", async () => {
  await fc.assert(
    fc.property(
      fc.jsonValue(),
      (value) => indentJson(JSON.stringify(value)) === JSON.stringify(value, null, 2),
    ),
  );
  const json = '{"id":18446744073709551615,"1":["true"]}';
  assert.equal(indentJson(json).replace(/\s/g, ""), json);
  assert.equal(jsonToYaml(json), 'id: 18446744073709551615\n"1":\n  - "true"\n');
  assert.equal(yamlError("a: 1\n---\nb: 2"), null);
  assert.match(yamlError("a: 1\na: 2")!, /unique at line 2, column 1$/);
});

test("only a change from valid to invalid JSON or YAML is reported", async () => {
  const cases = [
    ["k", '{"a":1}', '{"a":1', "JSON"],
    ["k", "[1]", "", "JSON"],
    ["k.json", "1", "x", "JSON"],
    ["k", "a: 1\nb: 2", "a: 1\n b: 2", "YAML"],
    ["k.yaml", "{}", "a: 1", undefined],
    ["k.yaml", "a: [", "a: [[", undefined],
    ["k", "1", "x", undefined],
  ] as const;
  for (const [key, before, after, format] of cases)
    assert.equal((await brokenSyntax(key, before, after))?.format, format, `${key} ${before}`);
});

test("hex input must consist of whole bytes", () => {
  assert.equal(fromHex(toHex("é\0\udcff".repeat(9))), "é\0\udcff".repeat(9));
  assert.deepEqual(["6162 63", "6 1", "6g"].map(fromHex), ["abc", null, null]);
});

test("a diff shows every difference, including whitespace", () => {
  const changed = (a: string, b: string) =>
    diffValues(a, b)
      .filter(({ kind }) => kind !== "same")
      .map(({ kind, text }) => `${kind} ${text}`);
  assert.deepEqual(changed("a", "a\n"), ["added "]);
  assert.deepEqual(changed("a\r\nb", "a\nb"), ["removed a\r", "added a"]);
  assert.deepEqual(changed('{"a":1}', '{"a": 1}'), ['removed {"a":1}', 'added {"a": 1}']);
  assert.deepEqual(changed(`${"x\n".repeat(20)}a`, `${"x\n".repeat(20)}b`), [
    "gap 17 unchanged lines",
    "removed a",
    "added b",
  ]);
});

test("Kubernetes objects are recognized, but a stored manifest is not", () => {
  const secret = kubernetesObject("Secret", "db", { tier: "backend" }, { password: "p" });
  const { kind, name, namespace, createdAt, labels, data } = parseKubernetes("k", secret)!;
  assert.deepEqual(
    [kind, name, namespace, createdAt],
    ["Secret", "db", "default", "2026-01-01T00:00:00Z"],
  );
  assert.deepEqual([labels, data], [[["tier", "backend"]], [["password", "p"]]]);
  assert.equal(parseKubernetes("k", secret.slice(0, -3)), null);
  const manifest = '{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"w"}}';
  assert.equal(isKubernetesValue("/registry/example.com/widgets/w", manifest), true);
  assert.equal(isKubernetesValue("manifests/w", manifest), false);
  const withUid = manifest.replace('"name"', '"uid":"1","name"');
  assert.equal(isKubernetesValue("templates/w.json", withUid), false);
  assert.equal(isKubernetesValue("/kubernetes.io/example.com/widgets/w", withUid), true);
  assert.equal(isKubernetesValue("k", "k8s:enc:aescbc:v1:key1:x"), true);
});
