import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb as pb } from "@kvorum/proto";
import { runWords } from "../testing/run-words.ts";
import { ScriptedMember } from "../testing/scripted-member.ts";

/** Returns the `name:password` that the member receives, or else the error message. */
async function outcome(line: string, input = ""): Promise<string> {
  let received = "";
  await using member = await ScriptedMember.start({
    "/etcdserverpb.Auth/UserAdd": (call, message) => {
      const { name, password } = pb.decodeAuthUserAddRequest(message);
      received = `${name}:${password}`;
      call.respond(pb.encodeAuthUserAddResponse({}));
    },
  });
  const words = ["user", ...line.split(" "), `--endpoints=${member.endpoint}`];
  const { exit, stderr } = await runWords(words, { input });
  assert.equal(exit, received === "" ? 128 : 0, stderr);
  return received || stderr;
}

test("a password is sent whole", async () => {
  assert.equal(await outcome("add a:b:c"), "a:b:c");
  assert.equal(await outcome("add a --new-user-password=b"), "a:b");
  assert.equal(await outcome("add a:b --new-user-password="), "a:b");
  assert.equal(await outcome("add a --no-password"), "a:");
  for (const input of ["b c", "b c\r\n", "b c\n\n", "b c\nb c\n"]) {
    assert.equal(await outcome("add a --interactive=false", input), "a:b c");
  }
});

test("an empty or ambiguous password is rejected", async () => {
  assert.match(await outcome("add a:"), /empty password/);
  assert.match(await outcome("add a --new-user-password="), /empty password/);
  assert.match(await outcome("add a --no-password --new-user-password=b"), /mutually exclusive/);
  for (const command of ["add", "passwd"]) {
    for (const [input, message] of [
      ["", /empty password/],
      ["\r\n", /empty password/],
      [" b\n", /whitespace/],
      ["b \n", /whitespace/],
      ["b\nc\n", /more than one line/],
    ] as const) {
      assert.match(await outcome(`${command} a --interactive=false`, input), message);
    }
  }
});
