import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeBase64 } from "./base64.ts";

const decode = (text: string): string | undefined =>
  decodeBase64(Buffer.from(text, "latin1"))?.toHex();

test("long input is decoded or rejected like short input", () => {
  const alphabet = ["A", "/", "_", "=", " ", "\n", "\t", "\xe9"];
  let endings = [""];
  for (let length = 0; length < 4; length++)
    endings = endings.flatMap((text) => alphabet.map((char) => text + char));
  const [long, longHex] = ["AAAA".repeat(64), "000000".repeat(64)];
  for (const ending of endings) {
    for (const text of [ending, `${ending}AAA=`, `Q${ending}Q==`]) {
      const short = decode(text);
      assert.equal(decode(long + text), short === undefined ? short : longHex + short, text);
    }
  }
});
