import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { messageOf } from "@kvorum/base";
import { sharedPath, skipWithoutShared } from "@kvorum/base/testing";
import { checkSchema } from "./check-schema.ts";
import { compile } from "./compile.ts";

const directory = sharedPath("json-schema-suite")!;
const skip = skipWithoutShared("json-schema-suite");

const DRAFTS = [
  [7, "http://json-schema.org/draft-07/schema#"],
  [2019, "https://json-schema.org/draft/2019-09/schema"],
  [2020, "https://json-schema.org/draft/2020-12/schema"],
] as const;

/** The documented reasons to reject a valid schema. */
const UNSUPPORTED = /cannot resolve the reference|\$schema must name|RE2's syntax|unknown keyword/;

interface Case {
  readonly description: string;
  readonly compatibility?: string;
  readonly schema: object | boolean;
  readonly tests: readonly { description: string; data: unknown; valid: boolean }[];
}

const appliesTo = (draft: number, { compatibility = "0" }: Case): boolean =>
  compatibility.split(",").every((range) => {
    const bound = Number(range.replace(/^<?=/, ""));
    if (range.startsWith("<=")) return draft <= bound;
    return range.startsWith("=") ? draft === bound : draft >= bound;
  });

for (const [draft, $schema] of DRAFTS) {
  test(`each public test of draft ${draft} gets its verdict, or its schema is rejected`, {
    skip,
  }, (t) => {
    const cases = readdirSync(directory)
      .filter((name) => name.endsWith(".json"))
      .flatMap((name) => JSON.parse(readFileSync(join(directory, name), "utf8")).tests as Case[])
      .filter((one) => appliesTo(draft, one));
    let [passed, rejected] = [0, 0];
    for (const { description, tests, schema: given } of cases) {
      const schema = typeof given === "boolean" ? given : { $schema, ...given };
      try {
        checkSchema(schema);
      } catch (error) {
        assert.match(messageOf(error), UNSUPPORTED, `${description}: ${messageOf(error)}`);
        rejected += tests.length;
        continue;
      }
      const validate = compile({ schema, values: "json" });
      for (const one of tests) {
        const reason = validate(Buffer.from(JSON.stringify(one.data)));
        assert.equal(reason === null, one.valid, `${description}: ${one.description}: ${reason}`);
        assert.doesNotMatch(reason ?? "", /undefined|%/, description);
        passed++;
      }
    }
    t.diagnostic(`${passed} tests passed, and the schemas of ${rejected} were rejected`);
    assert.ok(rejected < passed / 15);
  });
}
