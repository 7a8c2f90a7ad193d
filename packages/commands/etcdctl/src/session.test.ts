import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { etcdserverpb as pb } from "@kvorum/proto";
import { runWords } from "./testing/run-words.ts";
import { ScriptedMember } from "./testing/scripted-member.ts";

test("a zero or unparsable dial timeout means no timeout", async () => {
  await using member = await ScriptedMember.start({
    "/etcdserverpb.Lease/LeaseLeases": (call) => call.respond(pb.encodeLeaseLeasesResponse({})),
  });
  const words = ["lease", "list", `--endpoints=${member.endpoint}`];
  const flag = await runWords([...words, "--dial-timeout=0"]);
  assert.deepEqual([flag.exit, flag.stdout, flag.stderr], [0, "found 0 leases\n", ""]);
  const variable = await runWords(words, { env: { ETCDCTL_DIAL_TIMEOUT: "soon" } });
  assert.deepEqual([variable.exit, variable.stdout], [0, "found 0 leases\n"]);
});

test("invalid certificate and key files are reported before connecting", async () => {
  const file = fileURLToPath(import.meta.url);
  const { exit, stderr } = await runWords(["get", "a", `--cert=${file}`, `--key=${file}`]);
  assert.deepEqual(
    [exit, stderr],
    [128, `Error: tls: failed to find any PEM data in certificate input in ${file}\n`],
  );
});
