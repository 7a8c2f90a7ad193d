import assert from "node:assert/strict";
import { test } from "node:test";
import { splitWords } from "./words.ts";

test("splitWords() handles double quotes, single quotes and whitespace", () => {
  assert.deepEqual(splitWords("put  k\tv"), ["put", "k", "v"]);
  assert.deepEqual(splitWords('put "a b" "q \\"x\\" \\n"'), ["put", "a b", 'q "x" \n']);
  assert.deepEqual(splitWords("put 'a \\n b' ''"), ["put", "a \\n b", ""]);
  assert.deepEqual(splitWords('watch a"b'), ["watch", 'a"b']);
  assert.deepEqual(splitWords("   "), []);
});

test("splitWords() splits only at ASCII whitespace", () => {
  const words = ["put", "\u00a0a\u2003b", "c\u3000d\v\ufeffe"];
  assert.deepEqual(splitWords(words.join(" \t\f")), words);
});

test("splitWords() rejects an invalid escape in double quotes", () => {
  assert.throws(() => splitWords('put "\\q"'), { name: "CommandError", exitCode: 3 });
});
