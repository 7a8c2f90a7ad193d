/**
 * Simulates the workload of a Kubernetes control plane at a fixed rate: single-object reads,
 * updates conditional on mod_revision, paginated and full lists, leases, 2,000 watches and periodic
 * compaction. A request never waits for an earlier one. Its latency is measured from the time it was
 * sent, because the client's timers are less precise than a response takes. The client runs in this process, with one connection per request kind.
 *
 * A control plane runs for months, so the main figures are taken after a warm-up. The first seconds
 * are reported separately.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { etcdserverpb } from "@kvorum/proto";
import { RawClient, RawConnection } from "@kvorum/testkit";
import { LatencyHistogram } from "../latency-histogram.ts";
import { runLoadProcess } from "../load-process.ts";
import { LoadError } from "../load-run.ts";
import { startPreciseCpuMeter } from "../process-usage.ts";
import { keyOf } from "../request-bodies.ts";
import { type Figure, latencyFigures, pidsOf, type Scenario } from "./scenario.ts";

const SHAPE = { keyPrefix: "registry/pods/", keyBytes: 24 };
const VALUE_BYTES = 1000;
const PAGE_KEYS = 500;
const WATCH_STREAMS = 20;
const RANGE_END = Buffer.from("registry/pods0");
const POLL_MS = 5;
/** Spreads consecutive updates over watched and unwatched keys. Coprime to the number of keys. */
const UPDATE_STRIDE = 997;
const LEASE_TTL_S = 60;
/**
 * The duration of the warm-up that separates the initial measurement from the steady-state
 * measurement.
 */
const WARM_UP_MS = 8000;
/**
 * The factor by which the steady-state measurement is extended. Full lists run only once per
 * second, so a short measurement would have too few samples.
 */
const RUNNING_TIMES = 3;

/** Less frequent requests have too few samples for a p99, or for figures of the first seconds. */
const FREQUENT_PER_SECOND = 100;

interface Kind {
  readonly name: string;
  readonly path: string;
  readonly perSecond: number;
  /** The next request and the handler of its response. */
  readonly next: () => {
    readonly body: Uint8Array;
    /** Returns false if the response is incorrect. */
    readonly done?: (response: Uint8Array) => boolean;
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
      const kinds = kindsOf(await readRevisions(port));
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
      const membersMs = startPreciseCpuMeter(pidsOf(cluster));
      const clientMs = startPreciseCpuMeter([process.pid]);
      const startMs = performance.now();
      const running = await serve(isQuick ? durationMs : RUNNING_TIMES * durationMs);
      const seconds = (performance.now() - startMs) / 1000;
      return [
        { name: "CPU of the members", value: membersMs() / seconds, unit: "ms/s", better: "less" },
        { name: "CPU of the client", value: clientMs() / seconds, unit: "ms/s", better: "less" },
        ...kinds.flatMap((kind, i) => figuresOf(kind, running[i]!, "")),
        ...kinds.flatMap((kind, i) =>
          kind.perSecond < FREQUENT_PER_SECOND ? [] : figuresOf(kind, first[i]!, "first seconds, "),
        ),
      ];
    } finally {
      for (const connection of connections) connection.destroy();
    }
  },
};

function figuresOf(kind: Kind, histogram: LatencyHistogram, prefix: string): Figure[] {
  const figures = latencyFigures(prefix + kind.name, {
    p50Us: histogram.percentileUs(0.5),
    p99Us: histogram.percentileUs(0.99),
  });
  return kind.perSecond < FREQUENT_PER_SECOND ? figures.slice(0, 1) : figures;
}

/** Returns the mod_revision of each key, in key order. */
async function readRevisions(port: number): Promise<number[]> {
  using client = await RawClient.connect({ port });
  const request = { key: keyOf(SHAPE, 0), rangeEnd: RANGE_END, keysOnly: true };
  const { kvs } = await client.invoke<etcdserverpb.RangeResponse>("KV/Range", request);
  return kvs.map((kv) => kv.modRevision);
}

function kindsOf(revisions: number[]): readonly Kind[] {
  const keysCount = revisions.length;
  const rangeEnd = RANGE_END;
  const value = Buffer.alloc(VALUE_BYTES, "v");
  let updated = 0;
  let read = 0;
  let page = 0;
  let newestRevision = 0;
  let compacted = 0;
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
        const number = (UPDATE_STRIDE * updated++) % keysCount;
        const key = keyOf(SHAPE, number);
        const compare = [{ target: 2, key, modRevision: BigInt(revisions[number]!) }];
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
            revisions[number] = newestRevision;
            return response.succeeded;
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
      next: () => {
        compacted = Math.max(compacted + 1, newestRevision - 50);
        return { body: etcdserverpb.encodeCompactionRequest({ revision: compacted }) };
      },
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
  let ended = 0;
  for (let sent = 0; sent < total && failures.length === 0; sent++) {
    const waitMs = startMs + ((sent + 0.5) * durationMs) / total - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    const { body, done } = kind.next();
    const sentMs = performance.now();
    connection.unary(template, body, {
      message: (bytes, start, end) => {
        if (done?.(bytes.slice(start, end)) === false) failures.push(`${kind.name} failed`);
      },
      ended: (status, message) => {
        ended++;
        if (status !== 0) failures.push(`${kind.name}: ${message}`);
        histogram.record((performance.now() - sentMs) * 1000);
      },
    });
  }
  while (ended < total && failures.length === 0) await sleep(POLL_MS);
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
  while (created < watchers && failures.length === 0) await sleep(POLL_MS);
}
