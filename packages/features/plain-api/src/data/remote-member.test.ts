import assert from "node:assert/strict";
import { test } from "node:test";
import { urlsFor } from "./remote-member.ts";

test("a token goes only to the TLS URLs of a member that has any", () => {
  const [plain, secure] = ["http://m1:2379", "https://m1:2479"];
  assert.deepEqual(urlsFor([plain, secure], [["token", "t"]]), [secure]);
  assert.deepEqual(urlsFor([plain], [["token", "t"]]), [plain]);
  assert.deepEqual(urlsFor([plain, secure], []), [plain, secure]);
});
