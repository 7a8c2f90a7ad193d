import assert from "node:assert/strict";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { TemporaryDirectory } from "@kvorum/testkit";
import { startTestMember } from "@kvorum/testkit/features";

const TOKEN = "age1tag1q0kz56hruhys25ayp3s3gn26vc4jtjxalyayggfmxxx87v82cqaesepxhrh";
const ORDINARY = "age1846x45yu94rg92xpm2gxtj2x6tg8upqn3hmdjlz279m2jpkc3glqq88kar";

for (const [name, recipients, warns] of [
  ["only hardware tokens", [TOKEN], true],
  ["a hardware token and an ordinary key", [TOKEN, ORDINARY], false],
  ["no recipients", [], false],
] as const) {
  test(`a member with ${name} ${warns ? "warns" : "does not warn"}`, async (t) => {
    const directory = TemporaryDirectory.create({ name: "backup" });
    const { output } = await startTestMember(t, {
      flags: [
        `--backup-url=${pathToFileURL(directory.path)}`,
        ...recipients.map((key) => `--backup-age-recipient=${key}`),
      ],
    });
    t.after(() => directory[Symbol.dispose]());
    assert.equal(/"level":"warn".*hardware token/.test(output.join("")), warns);
  });
}
