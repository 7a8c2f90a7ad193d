import assert from "node:assert/strict";
import { test } from "node:test";
import { errorTable, GrpcStatus, etcdserverpb as pb } from "@kvorum/proto";
import { runWords } from "../testing/run-words.ts";
import { type Responder, ScriptedMember } from "../testing/scripted-member.ts";

const AUTHENTICATE = "/etcdserverpb.Auth/Authenticate";
const header = { memberId: 1n };
const responses: { readonly [path: string]: Responder } = {
  [AUTHENTICATE]: (call) => call.respond(pb.encodeAuthenticateResponse({ token: "t" })),
  "/etcdserverpb.Maintenance/Status": (call) =>
    call.respond(pb.encodeStatusResponse({ header, version: "3.7.1" })),
  "/etcdserverpb.Maintenance/HashKV": (call) => call.respond(pb.encodeHashKVResponse({ header })),
  "/etcdserverpb.Maintenance/Defragment": (call) =>
    call.respond(pb.encodeDefragmentResponse({ header })),
};
/** Disables the login timeout, because the host may be busy. */
const flags = ["--user=root:pw", "--dial-timeout=0", "--command-timeout=60s"];
const commands = [["endpoint", "status"], ["endpoint", "hashkv"], ["defrag"]];

test("per-endpoint commands continue after login fails on one endpoint", async () => {
  await using broken = await ScriptedMember.start({
    [AUTHENTICATE]: (call) => call.fail(GrpcStatus.Internal, "out of order"),
  });
  await using member = await ScriptedMember.start(responses);
  const endpoints = `--endpoints=${broken.endpoint},${member.endpoint}`;
  for (const command of commands) {
    const { exit, stdout, stderr } = await runWords([...command, endpoints, ...flags]);
    assert.equal(exit, 1, stderr);
    assert.ok(stdout.includes(member.endpoint), `${command.join(" ")}: ${stdout}`);
    assert.match(stderr, new RegExp(`^Failed to .*${broken.endpoint}.*out of order`, "m"));
  }
});

test("a wrong password aborts per-endpoint commands", async () => {
  const { status, text } = errorTable.AuthFailed;
  await using member = await ScriptedMember.start({
    ...responses,
    [AUTHENTICATE]: (call) => call.fail(status, text),
  });
  for (const command of commands) {
    const words = [...command, `--endpoints=${member.endpoint}`, ...flags];
    const { exit, stdout, stderr } = await runWords(words);
    assert.deepEqual([exit, stdout], [2, ""]);
    assert.ok(stderr.endsWith(`Error: ${text}\n`), stderr);
  }
});

test("per-endpoint commands fail if there is no endpoint to query", async () => {
  for (const command of [...commands, ["endpoint", "health"]]) {
    const { exit, stderr } = await runWords([...command, "--endpoints="]);
    assert.deepEqual([exit, stderr], [128, "Error: the list of endpoints is empty\n"]);
  }
});
