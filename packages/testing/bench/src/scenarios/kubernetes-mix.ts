/**
 * Simulates the workload of a Kubernetes control plane at a fixed rate: single-object reads,
 * updates conditional on mod_revision, paginated and full lists, leases, 2,000 watches and periodic
 * compaction. Latency is measured from the time a request was scheduled, even if the previous
 * request delayed it. The client runs in this process, with one connection per request kind.
 *
 * A control plane runs for months, so the main figures are taken after a warm-up. The first seconds
 * are reported separately.
 */

import { etcdserverpb } from "@kvorum/proto";
import { RawConnection } from "@kvorum/testkit";
import { LatencyHistogram } from "../latency-histogram.ts";
import { runLoadProcess } from "../load-process.ts";
import { LoadError } from "../load-run.ts";
import { keyOf } from "../request-bodies.ts";
import type { Figure, Scenario } from "./scenario.ts";

const SHAPE = { keyPrefix: "registry/pods/", keyBytes: 24 };
const VALUE_BYTES = 1000;
const PAGE_KEYS = 500;
const WATCH_STREAMS = 20;
const STEP_MS = 5;
const LEASE_TTL_S = 60;
/**
 * The duration of the warm-up that separates the initial measurement from the steady-state
 * measurement.
 */
const WARM_UP_MS = 20_000;
/**
 * The factor by which the steady-state measurement is extended. Full lists run only once per
 * second, so a short measurement would have too few samples.
 */
const RUNNING_TIMES = 5;

interface Kind {
  readonly name: string;
  readonly path: string;
  readonly perSecond: number;
  /** The next request and the handler of its response. */
  readonly next: () => {
    readonly body: Uint8Array;
    readonly done?: (response: Uint8Array) => void;
  };
}

interface KindLoad {
  readonly kind: Kind;
  readonly connection: RawConnection;
}

export const kubernetesMixScenario: Scenario = {
  name: "kubernetes mix",
  async run(site) {
    const { isQuick, seed, durationMs } = site.options;
    const keysCount = isQuick ? 600 : 5000;
    const cluster = await site.startCluster();
    const { clientPort: port } = (await cluster.leader()).place;
    await runLoadProcess({
      kind: "prefill",
      port,
      seed,
      ...SHAPE,
      keysCount,
      valueBytes: VALUE_BYTES,
      connections: 2,
      streams: 4,
      txnPuts: 100,
    });
    const connections: RawConnection[] = [];
    const connect = async (): Promise<RawConnection> => {
      const connection = await RawConnection.connect({ port });
      connections.push(connection);
      return connection;
    };
    try {
      const failures: string[] = [];
      await openWatches(connect, { watchers: isQuick ? 40 : 2000, keysCount, failures });
      const kinds = kindsOf(keysCount);
      const loads: KindLoad[] = [];
      for (const kind of kinds) loads.push({ kind, connection: await connect() });
      const serve = async (ms: number): Promise<readonly LatencyHistogram[]> => {
        const histograms = await Promise.all(
          loads.map((load) => runKind(load, { durationMs: ms, failures })),
        );
        if (failures.length > 0) throw new LoadError(failures[0]!);
        return histograms;
      };
      const first = await serve(durationMs);
      if (!isQuick) await serve(WARM_UP_MS);
      const running = await serve(isQuick ? durationMs : RUNNING_TIMES * durationMs);
      return [
        ...kinds.flatMap(({ name }, i) => [
          figure(`${name} p50`, running[i]!.percentileUs(0.5)),
          figure(`${name} p99`, running[i]!.percentileUs(0.99)),
        ]),
        ...kinds.map(({ name }, i) =>
          figure(`first seconds, ${name} p99`, first[i]!.percentileUs(0.99)),
        ),
      ];
    } finally {
      for (const connection of connections) connection.destroy();
    }
  },
};

function figure(name: string, us: number): Figure {
  return { name, value: us / 1000, unit: "ms", better: "less" };
}

function kindsOf(keysCount: number): readonly Kind[] {
  const rangeEnd = Buffer.from("registry/pods0");
  const revisions = new Map<number, number>();
  const value = Buffer.alloc(VALUE_BYTES, "v");
  let updated = 0;
  let read = 0;
  let page = 0;
  let newestRevision = 0;
  const { encodeRangeRequest, encodeTxnRequest } = etcdserverpb;
  const range = "/etcdserverpb.KV/Range";
  return [
    {
      name: "get",
      path: range,
      perSecond: 200,
      next: () => ({ body: encodeRangeRequest({ key: keyOf(SHAPE, read++ % keysCount) }) }),
    },
    {
      name: "update",
      path: "/etcdserverpb.KV/Txn",
      perSecond: 100,
      next: () => {
        const number = updated++ % keysCount;
        const key = keyOf(SHAPE, number);
        const compare = [{ target: 2, key, modRevision: BigInt(revisions.get(number) ?? 0) }];
        const failure = [{ requestRange: { key } }];
        const body = encodeTxnRequest({
          compare,
          success: [{ requestPut: { key, value } }],
          failure,
        });
        return {
          body,
          done: (bytes) => {
            const response = etcdserverpb.decodeTxnResponse(bytes);
            newestRevision = response.header!.revision;
            const found = response.responses[0]?.responseRange?.kvs[0]?.modRevision;
            revisions.set(number, response.succeeded ? newestRevision : (found ?? 0));
          },
        };
      },
    },
    {
      name: "page",
      path: range,
      perSecond: 10,
      next: () => {
        const first = (page++ * PAGE_KEYS) % keysCount;
        return {
          body: encodeRangeRequest({ key: keyOf(SHAPE, first), rangeEnd, limit: PAGE_KEYS }),
        };
      },
    },
    {
      name: "full list",
      path: range,
      perSecond: 1,
      next: () => ({ body: encodeRangeRequest({ key: keyOf(SHAPE, 0), rangeEnd }) }),
    },
    {
      name: "lease",
      path: "/etcdserverpb.Lease/LeaseGrant",
      perSecond: 20,
      next: () => ({ body: etcdserverpb.encodeLeaseGrantRequest({ TTL: LEASE_TTL_S }) }),
    },
    {
      name: "compaction",
      path: "/etcdserverpb.KV/Compact",
      // Compaction runs once a minute in production. It runs more often here so that it overlaps
      // with the other requests.
      perSecond: 0.5,
      next: () => ({
        body: etcdserverpb.encodeCompactionRequest({ revision: Math.max(1, newestRevision - 50) }),
      }),
    },
  ];
}

/** Sends requests on schedule without waiting for earlier ones, then waits for all responses. */
async function runKind(
  { connection, kind }: KindLoad,
  { durationMs, failures }: { readonly durationMs: number; readonly failures: string[] },
): Promise<LatencyHistogram> {
  const histogram = new LatencyHistogram();
  const template = connection.template(kind.path);
  const startMs = performance.now();
  const total = Math.max(1, Math.floor((kind.perSecond * durationMs) / 1000));
  let sent = 0;
  let ended = 0;
  while (ended < total && failures.length === 0) {
    const nowMs = performance.now();
    while (sent < total && startMs + ((sent + 0.5) * 1000) / kind.perSecond <= nowMs) {
      const dueMs = startMs + ((sent++ + 0.5) * 1000) / kind.perSecond;
      const { body, done } = kind.next();
      connection.unary(template, body, {
        message: (bytes, start, end) => done?.(bytes.slice(start, end)),
        ended: (status, message) => {
          ended++;
          // Two compactions may target the same revision.
          if (status !== 0 && kind.name !== "compaction") failures.push(`${kind.name}: ${message}`);
          histogram.record((performance.now() - dueMs) * 1000);
        },
      });
    }
    await new Promise((resolve) => {
      setTimeout(resolve, STEP_MS);
    });
  }
  return histogram;
}

/**
 * Opens watchers that each watch one object, as a kubelet does. Resolves once all watchers are
 * created.
 */
async function openWatches(
  connect: () => Promise<RawConnection>,
  options: { readonly watchers: number; readonly keysCount: number; readonly failures: string[] },
): Promise<void> {
  const { watchers, keysCount, failures } = options;
  let created = 0;
  for (let stream = 0; stream < WATCH_STREAMS; stream++) {
    const connection = await connect();
    const id = connection.open(connection.template("/etcdserverpb.Watch/Watch"), {
      message: (bytes, start, end) => {
        if (etcdserverpb.decodeWatchResponse(bytes.subarray(start, end)).created) created++;
      },
      ended: (status, message) => {
        if (status !== 1) failures.push(`watch ended with ${status}: ${message}`);
      },
    });
    for (let i = stream; i < watchers; i += WATCH_STREAMS) {
      const createRequest = { key: keyOf(SHAPE, i % keysCount) };
      connection.send(id, etcdserverpb.encodeWatchRequest({ createRequest }), { endStream: false });
    }
  }
  while (created < watchers && failures.length === 0) {
    await new Promise((resolve) => {
      setTimeout(resolve, STEP_MS);
    });
  }
}
