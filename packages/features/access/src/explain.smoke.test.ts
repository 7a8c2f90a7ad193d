import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd } from "@kvorum/library";
import { enableAuth, runKvorum, startTestMember } from "@kvorum/testkit/features";

test("explain agrees with the member, and doctor names the denial until it is fixed", async (t) => {
  const { etcd, url } = await startTestMember(t);
  await enableAuth(etcd);
  const kvorum = async (user: string, ...words: string[]) => {
    const flags = [
      `--endpoints=${url}`,
      `--user=${user}`,
      "--command-timeout=2m",
      "--dial-timeout=2m",
    ];
    const { exit, stdout, stderr } = await runKvorum([...words, ...flags]);
    return `${exit} ${stdout}${stderr}`;
  };
  const explain = (...words: string[]) => kvorum("root:pw", "access", "explain", ...words);
  const doctor = (user: string) => kvorum(user, "doctor", "--window=1s", "--tolerance=1000");
  using alice = new Etcd({ endpoints: [url], user: "alice", password: "secret" });
  using root = new Etcd({ endpoints: [url], user: "root", password: "pw" });
  using wrong = new Etcd({ endpoints: [url], user: "mallory", password: "guess" });
  await assert.rejects(alice.getAll({ prefix: "alice" }), {
    message: /etcdserver: permission denied$/,
  });
  await assert.rejects(alice.put("bob/k", "v"), { code: "PermissionDenied" });
  await assert.rejects(wrong.get("k"), { code: "AuthFailed" });

  assert.match(
    await explain("alice", "alice/", "--prefix", "--write"),
    /^0 .*role \w+, readwrite, prefix "alice\/"/s,
  );
  assert.match(await explain("root", "any"), /^0 .*the role root/);
  assert.match(await explain("nobody", "k"), /^1 .*does not exist.*user add nobody\n/s);
  const denied = await explain("alice", "alice", "--prefix");
  assert.match(denied, /^1 .*Nearest permission: role \w+, readwrite, prefix "alice\/"/s);
  const [, role] = /etcdctl role grant-permission --prefix (\w+) read alice\n/.exec(denied)!;

  const [report, own] = await Promise.all([doctor("root:pw"), doctor("alice:secret")]);
  assert.match(
    report,
    /alice could not read the prefix "alice".*kvorum access explain --prefix alice alice\n/s,
  );
  assert.match(report, /alice could not write the key "bob\/k"/);
  assert.doesNotMatch(report, /mallory/);
  assert.doesNotMatch(own, /were denied/);

  await root.auth.grantPermission(role!, "read", { prefix: "alice" });
  await alice.getAll({ prefix: "alice" });
  assert.match(await explain("alice", "alice", "--prefix"), /^0 /);
  const later = await doctor("root:pw");
  assert.doesNotMatch(later, /could not read the prefix/);
  assert.match(later, /could not write/);
});
