import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb, type Init, raftpb } from "@kvorum/proto";
import { verifySync } from "@node-rs/bcrypt";
import { anchorOf, redact } from "./redaction.ts";

function entry(request: Init<etcdserverpb.InternalRaftRequest>, id = 7n): raftpb.Entry {
  const Data = etcdserverpb.encodeInternalRaftRequest({ ...request, header: { ID: id } });
  return { Type: raftpb.EntryType.EntryNormal, Index: 9, Term: 2, Data };
}

const login = (password: string, id?: bigint) =>
  entry({ authenticate: { name: "root", password, simpleToken: "token" } }, id);

test("a login is archived as an empty entry, and other entries unchanged", () => {
  const put = entry({ put: { key: Buffer.from("a") } });
  assert.deepEqual(
    redact([login("secret"), put]).map(({ data }) => data),
    [null, put.Data],
  );
});

test("a plaintext password from etcd 3.4 is archived as its hash", () => {
  const user = { name: "alice", password: "secret" };
  for (const { data } of redact([
    entry({ authUserAdd: user }),
    entry({ authUserChangePassword: user }),
  ])) {
    assert.ok(!Buffer.from(data!).includes("secret"));
    const { header, authUserAdd, authUserChangePassword } = etcdserverpb.decodeInternalRaftRequest(
      data!,
    );
    const { hashedPassword } = (authUserAdd ?? authUserChangePassword)!;
    assert.ok(verifySync("secret", Buffer.from(hashedPassword, "base64").toString()));
    assert.equal(header!.ID, 7n);
  }
});

test("an anchor identifies an auth entry without depending on its password", () => {
  assert.deepEqual(anchorOf([login("one")]), anchorOf([login("two")]));
  assert.notDeepEqual(anchorOf([login("one")]), anchorOf([login("one", 8n)]));
  assert.equal(anchorOf([{ ...login(""), Data: null }]), null);
});
