/** The JSON gateway, v2 and the plain API. The member's CPU time counts. */

import type { IncomingMessage } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { findProgram } from "@kvorum/testkit";
import { kv } from "@kvorum/transport";
import type { Grpc } from "../grpc-client.ts";
import { awaitMarkers, bodyOf, type Http } from "../http-client.ts";
import { base64, jsonRange } from "../json-gateway.ts";
import { bytes, keyOf, list, repeat, VALUE } from "../loops.ts";
import type { Pass } from "../pass.ts";
import type { Suite } from "../suite.ts";

const value = base64(VALUE);

/** Opens a watch from a revision, or from now for 0. Returns it with the text that marks an event. */
type OpenWatch = (prefix: string, first: number) => Promise<[IncomingMessage, string]>;

const jsonWatch =
  (http: Http): OpenWatch =>
  async (prefix, first) => [
    await http.open("POST", "/v3/watch", {
      create_request: { ...jsonRange(prefix), start_revision: first },
    }),
    '"mod_revision"',
  ];

const plainWatch =
  (http: Http): OpenWatch =>
  async (prefix, first) => [
    await http.open(
      "GET",
      `/api/v1/watch?prefix=${prefix}${first > 0 ? `&after=${first - 1}` : ""}`,
    ),
    '"createRevision"',
  ];

/** Times one event per put for each of many streams. */
function fanOut(t: Pass, name: string, grpc: Grpc, open: OpenWatch): Promise<void> {
  const [size, puts] = [t.size(50), t.fixed(50)];
  const prefix = `fan-${t.label}/`;
  return t.time(name, { size, units: size * puts }, async () => {
    const streams = await Promise.all(list(size, () => open(prefix, 0)));
    await sleep(100);
    await Promise.all([
      repeat(puts, 1, (i) => grpc.send(kv.put, { key: bytes(keyOf(prefix, i)), value: VALUE })),
      ...streams.map(([stream, marker]) => awaitMarkers(stream, marker, puts)),
    ]);
  });
}

const json: Suite = {
  name: "json",
  async start(side) {
    const { grpc, http } = await side.serve();
    return async (t) => {
      const prefix = `${t.label}/`;
      const size = t.size(500);
      const key = (i: number) => base64(keyOf(prefix, i % size));
      const many = (
        name: string,
        count: number,
        width: number,
        call: (i: number) => Promise<unknown>,
      ) => t.time(name, { size, units: t.fixed(count) }, () => repeat(t.fixed(count), width, call));
      const first = (await grpc.revision()) + 1;
      await t.time("json: put", { size }, () =>
        repeat(size, 32, (i) => http.send("POST", "/v3/kv/put", { key: key(i), value })),
      );
      await t.time("json: watch catch-up", { size }, async () =>
        awaitMarkers(...(await jsonWatch(http)(prefix, first)), size),
      );
      await many("json: range of 1 key", 1500, 32, (i) =>
        http.read("/v3/kv/range", 400, { key: key(i) }),
      );
      await t.time("json: range, whole", { size, units: size * 10 }, () =>
        repeat(10, 1, () => http.read("/v3/kv/range", size * 400, jsonRange(prefix))),
      );
      await many("json: txn of 1 compare and put", 1500, 32, (i) =>
        http.send("POST", "/v3/kv/txn", {
          compare: [{ key: key(i), target: "MOD", result: "GREATER", mod_revision: "0" }],
          success: [{ request_put: { key: key(i), value } }],
        }),
      );
      const batches = Math.ceil((size * 3) / 100);
      await t.time("json: txn of 100 puts", { size: batches * 100 }, () =>
        repeat(batches, 4, (batch) => {
          const success = list(100, (i) => ({
            request_put: { key: base64(keyOf(`t/${prefix}`, batch * 100 + i)), value },
          }));
          return http.send("POST", "/v3/kv/txn", { success });
        }),
      );
      await fanOut(t, "json: watch, many streams", grpc, jsonWatch(http));
      await many("/metrics", 60, 1, () => http.read("/metrics", 10_000));
      await many("/metrics, gzip", 60, 1, () =>
        http.send("GET", "/metrics", undefined, { "accept-encoding": "gzip" }),
      );
      await many("/health", 1500, 4, () => http.send("GET", "/health"));
      await many("/readyz", 1500, 4, () => http.send("GET", "/readyz"));
    };
  },
};

const FORM = { "content-type": "application/x-www-form-urlencoded" };
/** Later releases of Go etcd have no v2 API. */
const V2_PEER = "etcd-3.5";

const v2: Suite = {
  name: "v2",
  needs: [V2_PEER],
  async start(side) {
    const peer = { label: V2_PEER, argv: [findProgram(V2_PEER)!] as const, isKvorum: false };
    const { http } = await side.serve(["--enable-v2=true"], side.isKvorum ? {} : { command: peer });
    return async (t) => {
      const directory = `/v2/keys/${t.label}`;
      const size = t.size(1500);
      const path = (i: number) => `${directory}/d${(i % size) % 30}/${keyOf("k", i % size)}`;
      const form = `value=${String(VALUE)}`;
      const units = t.fixed(4000);
      await t.time("v2: set", { size }, () =>
        repeat(size, 32, (i) => http.send("PUT", path(i), form, FORM)),
      );
      await t.time("v2: get", { size, units }, () =>
        repeat(units, 32, (i) => http.read(path(i), 256)),
      );
      await t.time("v2: quorum get", { size, units }, () =>
        repeat(units, 32, (i) => http.read(`${path(i)}?quorum=true`, 256)),
      );
      const listing = (name: string, query: string) =>
        t.time(name, { size, units: size * 10 }, () =>
          repeat(10, 1, () => http.read(`${directory}?${query}`, size * 256)),
        );
      await listing("v2: recursive get", "recursive=true");
      await listing("v2: recursive get, sorted", "recursive=true&sorted=true");
      await t.time("v2: create in order, with a TTL", { size }, () =>
        repeat(size, 32, () => http.send("POST", `${directory}/queue`, `${form}&ttl=3600`, FORM)),
      );
      const waiters = t.size(100);
      await t.time("v2: wait, many waiters", { size: waiters, units: waiters * 5 }, () =>
        repeat(5, 1, async () => {
          const responses = await Promise.all(
            list(waiters, () => http.open("GET", `${directory}?wait=true&recursive=true`)),
          );
          await Promise.all([http.send("PUT", path(0), form, FORM), ...responses.map(bodyOf)]);
        }),
      );
      await t.time("v2: recursive delete", { size: size * 2 }, () =>
        http.send("DELETE", `${directory}?recursive=true`),
      );
    };
  },
};

interface Page {
  readonly entries?: readonly object[];
  readonly kvs?: readonly object[];
  readonly cursor?: string;
}

/** Go etcd has no plain API, so it does the same job through its JSON gateway. */
const plain: Suite = {
  name: "plain",
  async start(side) {
    const { grpc, http } = await side.serve();
    const { isKvorum } = side;
    const openWatch = (isKvorum ? plainWatch : jsonWatch)(http);
    return async (t) => {
      const prefix = `${t.label}/`;
      const size = t.size(1000);
      const key = (i: number) => keyOf(prefix, i % size);
      const first = (await grpc.revision()) + 1;
      await t.time("plain: put", { size }, () =>
        repeat(size, 32, (i) =>
          isKvorum
            ? http.send("PUT", `/api/v1/keys/${key(i)}`, VALUE)
            : http.send("POST", "/v3/kv/put", { key: base64(key(i)), value }),
        ),
      );
      const units = t.fixed(3000);
      await t.time("plain: get", { size, units }, () =>
        repeat(units, 32, (i) =>
          isKvorum
            ? http.read(`/api/v1/keys/${key(i)}`, 256)
            : http.read("/v3/kv/range", 256, { key: base64(key(i)) }),
        ),
      );
      const listAll = async (limit: number): Promise<void> => {
        let page: Page = {};
        for (let count = 0; count < size; count += (page.entries ?? page.kvs)!.length) {
          page = isKvorum
            ? await http.json(
                "GET",
                `/api/v1/range?prefix=${prefix}&limit=${limit}${page.cursor ? `&cursor=${page.cursor}` : ""}`,
              )
            : await http.json("POST", "/v3/kv/range", {
                ...jsonRange(prefix),
                key: base64(key(count)),
                limit,
              });
        }
      };
      for (const limit of [100, 10_000]) {
        const name = `plain: list in pages of ${limit.toLocaleString("en-US")}`;
        await t.time(name, { size, units: size * 5 }, () => repeat(5, 1, () => listAll(limit)));
      }
      await t.time("plain: events, catch-up", { size }, async () =>
        awaitMarkers(...(await openWatch(prefix, first)), size),
      );
      await fanOut(t, "plain: events, many streams", grpc, openWatch);

      const alone = (name: string, count: number, path: (i: number) => string) =>
        t.time(name, { size, units: t.fixed(count), isOursOnly: true }, () =>
          repeat(t.fixed(count), 4, (i) => http.send("GET", path(i))),
        );
      await alone("plain: list of folders", 1000, () => "/api/v1/range?delimiter=/");
      await alone("plain: history of a key", 1000, (i) => `/api/v1/history/${key(i)}`);
      await alone("plain: timeline, first page", 50, () => `/api/v1/timeline?prefix=${prefix}`);
      await alone("plain: stats", 300, () => "/api/v1/stats");
    };
  },
};

export const httpSuites: readonly Suite[] = [json, v2, plain];
