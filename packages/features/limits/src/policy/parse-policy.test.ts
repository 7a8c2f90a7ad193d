import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom, ValueError } from "@kvorum/base";
import { parsePolicy } from "./parse-policy.ts";

const FILE = `mode: enforce
prefixes:
  - {prefix: /é/, max-keys: 10, max-bytes: 1.5KiB}
callers:
  - {user: "*", writes-per-second: 0.5, read-bytes-per-second: 2MB}
  - user: 007
  - {address: "2001:DB8:0::1", max-watches: 0}
`;

const parse = (text: string) => parsePolicy(Buffer.from(text));

test("parsePolicy reads prefixes, users and addresses", () => {
  const { mode, prefixes, users, addresses } = parse(FILE);
  assert.equal(mode, "enforce");
  assert.deepEqual(
    [...prefixes],
    [["/\xc3\xa9/", { "max-keys": 10, "max-bytes": 1536, "max-value-bytes": Infinity }]],
  );
  assert.deepEqual([...users.keys()], ["*", "007"]);
  assert.deepEqual(Object.values(users.get("*")!), [0.5, Infinity, 2e6, Infinity]);
  assert.equal(addresses.get("2001:db8::1")?.["max-watches"], 0);
  assert.equal(parse("prefixes:\n").mode, "warn");
});

test("parsePolicy reads files with a byte order mark, UTF-16 or other line endings", () => {
  for (const bytes of [
    Buffer.from(`\ufeff${FILE.replaceAll("\n", "\r\n")}`),
    Buffer.from(FILE.replaceAll("\n", "\r")),
    Buffer.from(`\ufeff${FILE}`, "utf16le"),
  ]) {
    assert.deepEqual(parsePolicy(bytes), parse(FILE));
  }
});

test("parsePolicy names the line of a mistake", () => {
  for (const [text, message] of [
    ["# nothing\n", /^line 1: the file is empty/],
    ["mode: warn\nmode: enforce", /^line 2: .*unique/],
    ["\nmode: strict", /^line 2: "mode" must be/],
    ["prefixes:\n  - prefix: a\n    max_keys: 1", /^line 3: unknown field "max_keys"/],
    ["prefixes:\n  - prefix:\n    max-keys: 1", /^line 2: .*prefix is missing/],
    ["prefixes:\n  - {prefix: /a/*}", /^line 2: .*patterns/],
    ["prefixes:\n  - {prefix: a}\n  - {prefix: a}", /^line 3: .*"a" a second time/],
    ["prefixes:\n  - {prefix: a, max-keys: 1e3}", /^line 2: .*max-keys must be a whole number/],
    ["prefixes:\n  - {prefix: a, max-bytes: lots}", /^line 2: .*max-bytes must be a size/],
    ["callers:\n  - {max-watches: 1}", /^line 2: callers\[0\] needs/],
    ["callers:\n  - {user: a, reads-per-second: 0}", /^line 2: .*above 0/],
    ["callers:\n  - {address: 10.0.0.0/8}", /^line 2: .*one IP address/],
    ["callers:\n  - user: *", /^line 2: /],
  ] as const) {
    assert.throws(() => parse(text), { name: "ValueError", message }, text);
  }
});

test("parsePolicy throws only ValueError for mutated files (seed 1)", () => {
  const random = new SeededRandom(1);
  const marks = "{}[],:-?&*!|>'\"#\n ";
  for (let round = 0; round < 300; round++) {
    const at = random.below(FILE.length);
    const text =
      FILE.slice(0, at) + marks[random.below(marks.length)] + FILE.slice(at + random.below(9));
    try {
      parse(text);
    } catch (error) {
      assert.ok(error instanceof ValueError, text);
    }
  }
});

test("parsePolicy warns of a rule that cannot match", () => {
  assert.deepEqual(parse(FILE).warnings, []);
  for (const [rule, warning] of [
    ["user: “*”", /quotation mark/],
    ["prefix: ‘/a/’", /quotation mark/],
    ["prefix: /a/*/b", /not a pattern/],
    ['user: "alice "', /space/],
    ["user: al\u200bice", /invisible/],
    ["user: 192.0.2.0/24", /is an address/],
    ["user: local", /Unix sockets/],
    ["address: 0.0.0.0", /any client/],
    ['address: "::ffff:192.0.2.1"', /IPv4/],
  ] as const) {
    const list = rule.startsWith("prefix") ? "prefixes" : "callers";
    assert.match(
      parse(`${list}:\n  - {${rule}}`).warnings.join(),
      RegExp(`^line 2: .*${warning.source}`),
    );
  }
});
