import assert from "node:assert/strict";
import { test } from "node:test";
import { parseImport } from "@kvorum/key-formats/import-file";
import { withoutFormatFlag } from "./import-formats.ts";

test("an import error names the dialog's field instead of a flag", async () => {
  for (const [name, text, options, expected] of [
    ["a.env", '{"a":1}', {}, 'or choose "Flat JSON" under "Read as".'],
    ["a.env", "a b", {}, 'need another choice under "Read as".'],
    ["a.yaml", "text", {}, 'or "CSV", ".properties" or ".env" under "Read as".'],
    ["a.properties", 'a: "b"', {}, 'Choose ".properties" or "Flat YAML" under "Read as".'],
    ["config", "{a:1}", { flattens: true }, 'or choose "Flat YAML" under "Read as".'],
  ] as const) {
    await assert.rejects(
      async () => parseImport(Buffer.from(text), name, options),
      ({ message }: Error) => withoutFormatFlag(message).endsWith(expected),
    );
  }
});
