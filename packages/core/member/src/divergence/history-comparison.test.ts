import assert from "node:assert/strict";
import { test } from "node:test";
import { type PeerHash, PeerRequestError } from "@kvorum/peer";
import { RequestError } from "@kvorum/proto";
import { HistoryComparison } from "./history-comparison.ts";

const REVISION = 10;
const hashOf = (fields: Partial<PeerHash> = {}): PeerHash => ({
  revision: REVISION,
  hashRevision: REVISION,
  compactRevision: 0,
  hash: 1,
  ...fields,
});

const notFound = () => Promise.reject(new PeerRequestError("status 404", 404));

/** Each peer returns or throws its response to every request for a hash. */
function setUp(responses: readonly (PeerHash | Error)[], goCount = 0) {
  const comparison = new HistoryComparison(
    {
      store: {
        revision: REVISION,
        compactRevision: 0,
        backend: { sizeInUseBytes: 0 },
        digest: () => 0,
      },
      requests: {
        isDowngradeEnabled: async () => false,
        digest: notFound,
        status: notFound,
        async hashKv([at], _revision, options) {
          assert.equal(options.isPaced, true);
          const response = responses[Number(at)]!;
          if (response instanceof Error) throw response;
          return response;
        },
      },
      requestTimeoutMs: 1000,
      isGo: (id) => id < goCount,
      hash: async () => hashOf(),
      catchUp: async () => {},
    },
    false,
  );
  const peers = responses.map((_, at) => ({
    id: BigInt(at),
    peerUrls: [`${at}`],
    isLearner: false,
  }));
  return { comparison, peers };
}

test("only a comparable hash or a missing revision is evidence of a difference", async () => {
  for (const [response, relation] of [
    [hashOf(), "same"],
    [hashOf({ revision: 12, hashRevision: 0 }), "same"],
    [hashOf({ hash: 2 }), "differs"],
    [hashOf({ revision: 9, hashRevision: 9 }), "differs"],
    [new RequestError("FutureRev"), "differs"],
    [hashOf({ hash: 2, revision: 12, hashRevision: 12 }), "unknown"],
    [new RequestError("Compacted"), "unknown"],
  ] as const) {
    const { comparison, peers } = setUp([response]);
    assert.equal(await comparison.comparePrefix(peers[0]!), relation);
  }
  const { comparison, peers } = setUp([new RequestError("TooManyRequests")]);
  assert.equal(await comparison.compare(peers[0]!), "unknown");
});

test("peers disagree only if all of them have responded, and each counts once", async () => {
  const down = new PeerRequestError("unreachable");
  for (const [responses, goCount, agree] of [
    [[hashOf(), hashOf(), down], 0, true],
    [[hashOf(), hashOf({ hash: 2 })], 0, false],
    [[hashOf(), hashOf({ hash: 2 }), down], 0, null],
    [[hashOf(), down], 1, null],
    [[down, down], 0, null],
  ] as const) {
    const { comparison, peers } = setUp(responses, goCount);
    await Promise.all(peers.map((peer) => comparison.compare(peer)));
    assert.equal(await comparison.agree(peers, 2), agree);
  }
});
