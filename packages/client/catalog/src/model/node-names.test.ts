import assert from "node:assert/strict";
import { test } from "node:test";
import { canCheck } from "../checking/assignment.ts";
import { decodeDefinition, encodeDefinition, parseDefinition } from "./definition.ts";
import { checkNodeName } from "./fields.ts";
import {
  DEFAULT_LAYOUT,
  definitionKey,
  NODE_CHECKS,
  NODES_PREFIX,
  nodeDrainKey,
  nodeKey,
  parseKey,
} from "./keys.ts";

const parse = (key: string) => parseKey(DEFAULT_LAYOUT, key);

test("each key of a node is parsed as that node's", () => {
  const parts = ["", "/", "%", "%2F", "%25", "@", "drain", "checks"];
  const names = parts.flatMap((a) => parts.flatMap((b) => parts.map((c) => a + b + c)));
  for (const name of names.filter(Boolean)) {
    const checks = { service: NODE_CHECKS, id: checkNodeName("node", name) };
    assert.deepEqual(parse(nodeKey(name)), { kind: "node", name });
    assert.deepEqual(parse(nodeDrainKey(name)), { kind: "nodeDrain", name });
    assert.deepEqual(parse(definitionKey(checks)), { kind: "definition", ...checks });
    if (!name.includes("/")) assert.equal(nodeKey(name), NODES_PREFIX + name);
  }
  for (const other of ["/", "/a", "/a%2fb", "/a%2F@", "/a%2F%"])
    assert.equal(parse(NODES_PREFIX + other), null, other);
  assert.throws(() => checkNodeName("node", "a\n"), /control characters/);
});

test("earlier releases neither decode nor check the definitions of a node with a slash", () => {
  const definition = parseDefinition({ address: "a:1", node: "a/b" });
  assert.equal(JSON.parse(encodeDefinition(definition)).version, 3);
  assert.deepEqual(decodeDefinition(encodeDefinition(definition)), definition);
  const earlier = { ...DEFAULT_LAYOUT, name: "m", canProbe: true, definitionVersion: 2 };
  const checksNode = (id: string) =>
    canCheck(earlier, { service: NODE_CHECKS, id }, { ...definition, node: "" });
  assert.deepEqual([checksNode("a"), checksNode("a/b")], [true, false]);
});
