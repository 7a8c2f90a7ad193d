import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb } from "@kvorum/proto";
import { JoinError } from "./join-error.ts";
import { neededBytes, type Others, readOthers, requireNotBehind } from "./other-members.ts";

function statusOf(memberId: bigint, raftIndex: number, leader = 2n): etcdserverpb.StatusResponse {
  const header = { ...etcdserverpb.createResponseHeader(), clusterId: 7n, memberId };
  const sizes = { dbSize: 1000, dbSizeInUse: 300 };
  return { ...etcdserverpb.createStatusResponse(), header, raftIndex, leader, ...sizes };
}

const others = (...statuses: etcdserverpb.StatusResponse[]): Others => ({
  responses: statuses.map((status) => ({ url: `${status.header!.memberId}`, status })),
  voterIds: [2n, 3n],
});

test("a replacement stops only if the others are shown to be behind", () => {
  requireNotBehind(others(statusOf(2n, 100), statusOf(3n, 90)), 100);
  // A lagging follower says nothing about its leader.
  requireNotBehind(others(statusOf(3n, 90)), 100);
  assert.throws(() => requireNotBehind(others(statusOf(2n, 90)), 100), /at index 90.*index 100/);
  assert.throws(
    () => requireNotBehind(others(statusOf(2n, 80, 0n), statusOf(3n, 90, 0n)), 100),
    /at index 90/,
  );
});

test("a Go leader's database needs space for a copy of the part in use", async () => {
  const needed = (kvorumUrl: string) =>
    neededBytes(
      {
        metrics: async (url) => ({
          id: null,
          version: null,
          values: url === kvorumUrl ? { lastIndex: 1 } : {},
        }),
      },
      others(statusOf(3n, 1), statusOf(2n, 1)),
    );
  assert.deepEqual([await needed("2"), await needed("3")], [1000, 1300]);
});

test("plain-text URLs of members are not called if --join uses TLS", async () => {
  const called: string[] = [];
  const api = {
    urls: ["https://b"],
    status: async (url: string) => (called.push(url) ? statusOf(2n, 1) : null),
  };
  const member = { ...etcdserverpb.createMember(), ID: 3n, clientURLs: ["http://c", "https://c"] };
  await readOthers(api, [member], { clusterId: 7n, memberId: 1n });
  assert.deepEqual(called, ["https://b", "https://c"]);
});

test("only a --join URL that rejects the credentials stops a replacement", async () => {
  const member = { ...etcdserverpb.createMember(), ID: 3n, clientURLs: ["http://c"] };
  const read = (rejectingUrl: string) => {
    const status = async (url: string) => {
      if (url === rejectingUrl) throw new JoinError("user name is empty");
      return statusOf(2n, 1);
    };
    return readOthers({ urls: ["http://b"], status }, [member], { clusterId: 7n, memberId: 1n });
  };
  const { responses } = await read("http://c");
  assert.deepEqual(responses, [{ url: "http://b", status: statusOf(2n, 1) }]);
  await assert.rejects(read("http://b"), /user name is empty/);
});
