import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBackend } from "@kvorum/storage";
import { Members } from "@kvorum/store";
import type { HttpExchange } from "../http/exchange.ts";
import { ManualTimers } from "../testing/gateway-harness.ts";
import { MembersApi, type MembersApiOptions } from "./members-api.ts";

test("MembersApi responds when a membership change times out", () => {
  const members = new Members({ backend: new MemoryBackend() });
  members.replace({
    // Two members are needed because the last voter cannot be removed.
    members: [
      { id: 5n, name: "a", peerUrls: ["http://a:1"], clientUrls: [], isLearner: false },
      { id: 6n, name: "b", peerUrls: ["http://b:1"], clientUrls: [], isLearner: false },
    ],
    removedIds: [],
    clusterVersion: null,
  });
  let givenUp = 0;
  const timers = new ManualTimers();
  const api = new MembersApi({
    member: {
      clusterId: 1n,
      store: { members },
      replica: {
        leadership: { hasLeader: true },
        requestTimeoutMs: 7000,
        membership: { isStrict: false, propose: () => () => givenUp++ },
      },
    },
    access: {
      checkRoot: (_exchange: HttpExchange, decided: (is: boolean) => void) => decided(true),
    },
    bodies: {},
    timers,
  } as unknown as MembersApiOptions);
  const responses: string[] = [];
  api.handle(
    {
      method: "DELETE",
      setHeader: () => {},
      onGone: () => {},
      respond: (status: number, body: string) => responses.push(`${status} ${body}`),
    } as unknown as HttpExchange,
    "5",
  );
  assert.deepEqual([responses, timers.delaysMs], [[], [7000]]);
  timers.fire(7000);
  assert.deepEqual(responses, ['500 {"message":"Internal Server Error"}']);
  assert.equal(givenUp, 1);
});
