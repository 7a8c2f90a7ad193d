import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { type PeerMembership, PeerRequestError } from "@kvorum/peer";
import { etcdserverpb } from "@kvorum/proto";
import { deriveClusterId } from "@kvorum/store";
import { findRestoredMember } from "./restored-member.ts";

const entry = (name: string, fields: Partial<etcdserverpb.Member> = {}): etcdserverpb.Member => ({
  ...etcdserverpb.createMember(),
  ID: BigInt(`0x${name}`),
  name,
  peerURLs: [`http://${name}:2380`],
  ...fields,
});
const [a, b, c] = [entry("a"), entry("b"), entry("c")];
const started = entry("b", { clientURLs: ["http://b:2379"] });
const view = (members = [a, b, c], clusterId = 7n): PeerMembership => ({ clusterId, members });

/** Looks up `b` through `a`. Only the hosts in `views` are reachable. */
function find(
  views: Record<string, PeerMembership>,
  status = async (): Promise<object> => ({ revision: 5 }),
) {
  const members = async ([url]: readonly string[]) =>
    views[new URL(url!).hostname] ?? Promise.reject(new PeerRequestError("connection refused"));
  const local = { name: "b", peerUrls: ["http://b:2380"] };
  return findRestoredMember({ members, status }, "http://a:2380", local);
}

test("the other members may be stopped, restored or waiting for data", async () => {
  for (const others of [{}, { c: view() }, { c: view([]) }]) {
    assert.deepEqual(await find({ a: view(), ...others }), {
      identity: { clusterId: 7n, memberId: 0xbn },
      revision: 5,
      isJustRaised: false,
    });
  }
});

const derivedId = deriveClusterId([0xan, 0xbn, 0xcn], (bytes) =>
  createHash("sha1").update(bytes).digest(),
);
const rejections: [string, Record<string, PeerMembership>, RegExp][] = [
  ["the peer is down", {}, /cannot query --peer: connection refused/],
  ["the peer has no data", { a: view([]) }, /has no data yet/],
  ["the name differs", { a: view([a, entry("b", { name: "x" })]) }, /does not list b=.*x=/],
  ["the URLs differ", { a: view([a, entry("b", { peerURLs: ["http://x:1"] })]) }, /not list b=/],
  ["the entry has no name", { a: view([a, entry("b", { name: "" })]) }, /'member add'/],
  ["the cluster was not restored", { a: view([a, b, c], derivedId) }, /was not restored/],
  ["the peer lists it as started", { a: view([entry("d"), started]) }, /already run/],
  ["another member lists it as started", { a: view(), c: view([started]) }, /already run.*c:/],
  ["another member does not list it", { a: view(), c: view([a, c]) }, /c:2380 does not list b/],
  ["an old member is running", { a: view(), c: view([], 8n) }, /belongs to cluster 8.*stop it/],
  ["its peer URL responds", { a: view(), b: view([]) }, /a member is running at http:..b/],
];
for (const [reason, views, message] of rejections)
  test(`a member cannot rejoin if ${reason}`, () => assert.rejects(find(views), message));

test("a member cannot rejoin through Go etcd", () =>
  assert.rejects(
    find({ a: view() }, () => Promise.reject(new PeerRequestError("not found", 404))),
    /restore the backup on every host/,
  ));

test("a revision is just raised if it is compacted, and the peer has not served clients", async () => {
  for (const [compactRevision, isServing, expected] of [
    [5, false, true],
    [4, false, false],
    [5, true, false],
  ] as const) {
    const status = async () => ({ revision: 5, compactRevision, isServing });
    assert.equal((await find({ a: view() }, status)).isJustRaised, expected);
  }
});
