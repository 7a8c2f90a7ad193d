import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToText, jsonString, latin1ToBytes, SeededRandom } from "@kvorum/base";
import { testSeed } from "@kvorum/base/testing";
import { byteTextChunks, byteTextJson, decodeByteText } from "./byte-text-json.ts";
import { eventJson, longEventJson } from "./keyspace-json.ts";

const SEED = testSeed(1);

/**
 * A slow reference implementation of `byteTextJson`. The decoder turns invalid bytes into lone
 * surrogates.
 */
function slowJson(text: string): string {
  const parts = bytesToText(latin1ToBytes(text)).split(/[\udc80-\udcff]/u);
  return `"${parts.map((part) => jsonString(part).slice(1, -1)).join("\\ufffd")}"`;
}

test(`byteTextJson() encodes strings, invalid bytes and escapes as Go does (SEED=${SEED})`, () => {
  const random = new SeededRandom(SEED);
  const chunks = [
    "a",
    "<",
    ">",
    "&",
    "\\",
    '"',
    "\n",
    "\0",
    "\x7f",
    "\\udc80",
    "é",
    "\u2028",
    "\u2029",
  ];
  chunks.push("\u2027", "\ufeff", "\ufffd", "😀", "\u0800");
  const bytes = chunks.map((chunk) => Buffer.from(chunk).toString("latin1"));
  for (let run = 0; run < 2000; run++) {
    let text = "a".repeat((run % 2) * 100);
    for (let i = random.below(8); i >= 0; i--) {
      const isByte = random.below(3) === 0;
      text += isByte ? String.fromCharCode(random.below(256)) : bytes[random.below(bytes.length)]!;
    }
    assert.equal(byteTextJson(text), slowJson(text), JSON.stringify(text));
  }
});

test(`long strings are chunked correctly, whichever character is at a chunk boundary (SEED=${SEED})`, () => {
  const random = new SeededRandom(SEED);
  const bytes = ["\ufeff", "\u2028", "😀", "é", "<", '"'].map((text) => utf8ToLatin1(text));
  for (let run = 0; run < 20; run++) {
    const char = bytes[random.below(bytes.length)]!;
    const text = `${"a".repeat(random.below(4))}${char.repeat(20_000)}`;
    const chunks = [...byteTextChunks(text)];
    assert.ok(chunks.length > 2);
    assert.ok(
      chunks.map(decodeByteText).join("") === slowJson(text),
      `${run}: ${JSON.stringify(char)}`,
    );
  }
  assert.equal([...byteTextChunks("")].join(""), '""');
});

test("an event with long values encodes the same in chunks", () => {
  const view = (value: string) => ({
    path: '/1/"value":""\xc3\xa9',
    value,
    isDirectory: false,
    expiration: 5n,
    nodes: null,
    createdIndex: 1,
    modifiedIndex: 2,
  });
  const options = { root: "/1", now: 0n };
  const long = '"value":""<\xc3\xa9\xff'.repeat(40_000);
  for (const previous of [null, view(""), view(long)]) {
    const event = { action: "set", node: view(long), previous, isRefresh: false } as const;
    let text = "";
    const write = (chunk: string): void => {
      text += decodeByteText(chunk);
    };
    const steps = longEventJson(event, { ...options, write })!;
    assert.ok([...steps].length > 10);
    assert.ok(text === eventJson(event, options));
  }
  const short = { action: "set", node: view("a"), previous: null, isRefresh: false } as const;
  assert.equal(longEventJson(short, { ...options, write: assert.fail }), null);
});

function utf8ToLatin1(text: string): string {
  return Buffer.from(text).toString("latin1");
}
