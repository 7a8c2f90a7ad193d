/** Members with every API, large values in every key space, and a client for any route. */

import { writeFileSync } from "node:fs";
import { request } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { CONSUL_ROUTES } from "@kvorum/discovery";
import { extensions } from "@kvorum/features";
import type { Extension, ExtensionHost } from "@kvorum/server/extension";
import { freePorts, TemporaryDirectory } from "@kvorum/testkit";
import { startTestMember } from "@kvorum/testkit/features";
import type { TestedRoute } from "../../access/testing/routes.ts";

export const VALUE_BYTES = 100_000;
/** The number of small keys under `many/`. */
export const MANY_KEYS = 3000;
/** A stream is closed when it has been silent for this long. */
const STREAM_SILENCE_MS = 300;

export type LimitedSite = Awaited<ReturnType<typeof startLimitedSite>>;

/** @param limits - the limits file, or null for none. */
export async function startLimitedSite(
  t: TestContext,
  limits: string | null,
  flags: string[] = [],
) {
  const directory = TemporaryDirectory.create({ name: "limits" });
  t.after(() => directory.remove());
  const file = join(directory.path, "limits.yml");
  writeFileSync(file, limits ?? "");
  const consulPort = (await freePorts(1))[0]!;
  let host: ExtensionHost | undefined;
  const start = (given: ExtensionHost): void => {
    host = given;
  };
  const observer: Extension = {
    name: "observer",
    flags: {},
    isEnabled: () => true,
    load: async () => ({ start }),
  };
  const member = await startTestMember(t, {
    extensions: [...extensions, observer],
    flags: [
      ...flags,
      ...(limits === null ? [] : [`--limits-file=${file}`]),
      `--listen-consul-urls=http://127.0.0.1:${consulPort}`,
      "--enable-catalog",
    ],
  });
  return { ...member, consulPort, consulRoutes: host!.provided(CONSUL_ROUTES) };
}

export async function fill({ etcd, url }: LimitedSite): Promise<void> {
  const value = "v".repeat(VALUE_BYTES);
  for (const key of [
    "private",
    "private/leader",
    "consul/private",
    "health",
    "swapped",
    "deleted",
  ]) {
    await etcd.put(key, value);
  }
  await etcd.delete("deleted");
  const { ID } = await etcd.raw.lease.grant({ ID: 0x7an, TTL: 3600 });
  await etcd.raw.kv.put({ key: "private/7a", value, lease: ID });
  await fetch(`${url}/v2/keys/private`, { method: "PUT", body: new URLSearchParams({ value }) });
  for (let first = 0; first < MANY_KEYS; first += 100) {
    const keys = Array.from({ length: 100 }, (_, i) => Buffer.from(`many/${first + i}`));
    await etcd.raw.kv.txn({ success: keys.map((key) => ({ requestPut: { key } })) });
  }
}

export interface Result {
  /** The HTTP status, or the gRPC status. Null if no response arrived within `timeoutMs`. */
  readonly status: number | null;
  readonly isRejected: boolean;
  readonly sizeBytes: number;
}

/** Sends a request on a new connection. The local address is the caller. */
export function send(
  site: LimitedSite,
  route: TestedRoute,
  localAddress: string,
  timeoutMs = 60_000,
): Promise<Result> {
  const port = route.api === "consul" ? site.consulPort : site.server.clientPorts[0]!;
  const socket = connect({ host: "127.0.0.1", port, localAddress, noDelay: true });
  const createConnection = () => socket;
  const isEndless = /watch|observe/i.test(route.path);
  return new Promise((resolve, reject) => {
    let status: number | null = null;
    let text = "";
    const finish = (): void => {
      clearTimeout(timer);
      resolve({
        status,
        isRejected: /too.{1,3}many.{1,3}requests/.test(text),
        sizeBytes: text.length,
      });
      socket.destroy();
    };
    let timer = setTimeout(finish, timeoutMs);
    const receive = (chunk: Buffer): void => {
      status ??= 0;
      text += chunk.toString("latin1");
      if (!isEndless) return;
      clearTimeout(timer);
      timer = setTimeout(finish, STREAM_SILENCE_MS);
    };
    const { method, path, body } = route;
    if (route.api !== "grpc") {
      const headers = { host: "127.0.0.1", "content-type": "application/json" };
      const sent = request({ createConnection, method, path, headers }, (response) => {
        response.once("data", () => (status = response.statusCode!));
        if (!isEndless) status = response.statusCode!;
        response.on("data", receive).on("end", finish).on("error", reject);
      });
      sent.on("error", reject).end(body);
      return;
    }
    const session = connectHttp2("http://127.0.0.1", { createConnection }).on("error", reject);
    const stream = session.request({
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
    });
    for (const event of ["response", "trailers"]) {
      stream.on(event, (headers: Record<string, string>) => {
        status = "grpc-status" in headers ? Number(headers["grpc-status"]) : status;
        text += headers["grpc-message"] ?? "";
      });
    }
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(body.length, 1);
    stream.on("data", receive).on("close", finish).on("error", reject);
    stream.end(Buffer.concat([prefix, body]));
  });
}
