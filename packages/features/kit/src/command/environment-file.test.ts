import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { parseEnvironmentFile } from "./environment-file.ts";

for (const [text, value] of [
  ['A="/srv"/a', "/srv/a"],
  ["A='a' \"b\"c", "abc"],
  ['export A="a";', "a"],
  ['A="a"; export A', "a"],
  ['A="a"&&true', "a"],
  ['A="a"||true', "a"],
  ['A="" ; comment', ""],
  ['export A="a" \\', "a"],
  ["A='a' exec etcd", "a"],
  ["A=a; b", "a; b"],
  ['A=a"b" c  ', 'a"b" c'],
  ["A=/srv/\\\na", "/srv/a"],
  ['A="a,\\\r\n b"', "a, b"],
  ["A='a\\\nC=b'", "a\\\nC=b"],
  ['A="\\n\\$\\"\\\\"', '\\n$"\\'],
  ["A=\\a\\ ", "a "],
  ["A=old\n; it's new\n;A=no\n# A=no\\\nA=new", "new"],
  ["\ufeffexport A=a\r", "a"],
  ["  A = a#b # it's a comment", "a#b"],
  ['A="a # b" #c\\', "a # b"],
  ["A= # comment", ""],
  ["no assignment\nA=`$B`;", "`$B`;"],
]) {
  test(`an environment file with ${JSON.stringify(text)}`, () => {
    assert.deepEqual(parseEnvironmentFile(`${text}\nB=b`), { A: value, B: "b" });
  });
}

test("an unclosed quote is an error", () => {
  assert.throws(() => parseEnvironmentFile('A="a\nB=b\n'), /A has no closing quote/);
});

test("an unclosed quote is ignored if it cannot affect a variable with the prefix", () => {
  assert.deepEqual(parseEnvironmentFile('P_A=a\nB="b\nC=c\n', "P_"), { P_A: "a" });
  assert.throws(() => parseEnvironmentFile('B="b\nP_A=a\n', "P_"), /B has no closing quote/);
  assert.throws(() => parseEnvironmentFile('P_A="a\n', "P_"), /P_A has no closing quote/);
});

test("a continued line that assigns a variable with the prefix is not part of the previous value", () => {
  const text = "A=a \\\n  P_B=b \\\nP_C=c=1, \\\nd=2\n";
  assert.deepEqual(parseEnvironmentFile(text, "P_"), { A: "a", P_B: "b", P_C: "c=1, d=2" });
  for (const end of [" && ", " ||", ";", ";\\\n"])
    assert.equal(parseEnvironmentFile(`export A=a${end}\\\nexport P_B=b\n`, "P_")["P_B"], "b");
});

for (const seed of testSeeds("3")) {
  test(`any value survives each kind of quoting (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    for (let i = 0; i < 300; i++) {
      const length = random.below(12);
      const value = Array.from({ length }, () => random.pick([..."aé \t\n\\'\"#;=$"])).join("");
      const line = value.replaceAll("\n", "");
      const text = [
        `A="${value.replace(/["\\$]/g, "\\$&")}"`,
        `B='${value.replaceAll("'", `'"'"'`)}'`,
        `C=${line.replace(/\W/g, "\\$&")}`,
      ].join(random.pick(["\n", " # comment\r\n"]));
      assert.deepEqual(parseEnvironmentFile(text), { A: value, B: value, C: line }, text);
    }
  });
}
