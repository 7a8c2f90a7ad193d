import assert from "node:assert/strict";
import { test } from "node:test";
import { arity, type Command } from "@kvorum/command-kit";
import { root } from "./command-table.ts";
import { runWords } from "./testing/run-words.ts";

function* leaves(command: Command, path: string[] = []): Iterable<[string[], Command]> {
  if (command.load !== undefined && command.takesRawWords !== true) yield [path, command];
  for (const child of command.subcommands ?? []) yield* leaves(child, [...path, child.name]);
}

test("every command rejects one argument more than it declares", async () => {
  const unlimited: string[] = [];
  for (const [path, { positionals }] of leaves(root)) {
    const { max } = arity(positionals);
    if (max === Infinity) unlimited.push(path.join(" "));
    else {
      const { exit, stdout } = await runWords([...path, ...Array<string>(max + 1).fill("1")]);
      assert.deepEqual([exit, stdout], [128, ""], path.join(" "));
    }
  }
  assert.deepEqual(unlimited, ["watch", "lock", "help"]);
});

test("no word of a command line is dropped", async () => {
  for (const [line, exitCode, message] of [
    ['put k {"a": 1}', 128, /put it in quotes/],
    ["get a b c", 128, /unexpected argument "c"/],
    ["role grant-permission r read a b c", 128, /unexpected argument "c"/],
    ["endpoint health --endpoints=a:1, b:1", 128, /space after the comma/],
    ["endpoint health http://b:1", 128, /pass addresses in a flag/],
    ["defrag b:1", 128, /unexpected argument "b:1"/],
    ["watch a b c", 128, /unexpected argument "c".* must follow --/],
    ["watch -i a", 128, /takes no arguments/],
    ["watch -i --prefix", 128, /takes no arguments or watch options/],
    ["auth enabel", 1, /unknown command "enabel" for "etcdctl auth".*\tenable/s],
    ["auth -- enable", 128, /unexpected argument "enable"/],
    ["set /k two words", 1, /put it in quotes/],
    ["-o xml ls", 1, /Unsupported output format: xml/],
    ["set --swap-with-value= /k v", 1, /--swap-with-value must not be empty/],
    ["rm --with-value= /k", 1, /--with-value must not be empty/],
    ["rm /a /b", 1, /unexpected argument "\/b"/],
  ] as const) {
    const { exit, stdout, stderr } = await runWords(line.split(" "));
    assert.deepEqual([exit, stdout], [exitCode, ""], line);
    assert.match(stderr, message, line);
  }
});
