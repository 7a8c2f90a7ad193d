import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutUrlPasswords } from "./url-passwords.ts";

test("withoutUrlPasswords() redacts every password, even in malformed URLs", () => {
  const shown = {
    "http://joe:secret@host:1/a": "http://joe:***@host:1/a",
    "--discovery=http://joe:sec/r:e?t@@host/a": "--discovery=http://joe:***@host/a",
    "http://a:1,http://joe:secret@b:1,http://:secret@c":
      "http://a:1,http://joe:***@b:1,http://:***@c",
    "http://joe@mail.org:secret@host:1": "http://joe@mail.org:***@host:1",
    "http://joe@host:1": "http://joe@host:1",
    "a=http://10.0.0.1:2380,b=http://[::1]:2380": "a=http://10.0.0.1:2380,b=http://[::1]:2380",
  };
  for (const [text, expected] of Object.entries(shown)) {
    assert.equal(withoutUrlPasswords(text), expected);
  }
});
