/** Runs a gRPC proxy in the test process, on an ephemeral port. */

import { createServer, type Server } from "node:net";
import { systemClock, unreferencedTimers } from "@kvorum/http2";
import { Logger } from "@kvorum/telemetry";
import { Client, grpcConnector } from "@kvorum/transport";
import { GrpcProxy, type GrpcProxyOptions } from "../grpc-proxy.ts";

const CALL_MS = 30_000;

export const silentLog = Logger.create({
  level: "fatal",
  format: "json",
  sinks: [],
  clock: systemClock,
});

export interface RunningProxy {
  readonly proxy: GrpcProxy;
  readonly port: number;
  readonly close: () => Promise<void>;
}

export async function startProxy(
  endpoints: readonly string[],
  more: Partial<GrpcProxyOptions> = {},
): Promise<RunningProxy> {
  const proxy = new GrpcProxy({
    addJsonGateway: ({ pages }) => pages,
    source: {
      endpoints,
      srvDomain: "",
      srvName: "",
      isDiscoveryInsecure: true,
      discoveryCa: null,
    },
    endpoints,
    endpointsSyncIntervalMs: 0,
    tls: null,
    ownTls: null,
    keepaliveTimeMs: 0,
    keepaliveTimeoutMs: 0,
    maxSendBytes: 1 << 21,
    maxReceiveBytes: 1 << 30,
    namespace: "",
    isOrdered: false,
    leasingPrefix: "",
    advertiseClientUrl: "",
    hostName: "here",
    resolverPrefix: "",
    resolverTtlSeconds: 0,
    http2: {},
    logsCalls: false,
    clock: systemClock,
    timers: unreferencedTimers,
    log: silentLog,
    ...more,
  });
  const listener: Server = createServer((socket) => proxy.http2.accept(socket, null));
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const { port } = listener.address() as { readonly port: number };
  return {
    proxy,
    port,
    close: async () => {
      listener.close();
      await proxy.close();
    },
  };
}

/** A client of a proxy or a gateway. */
export function connect(port: number): Client {
  return new Client({
    endpoints: [`127.0.0.1:${port}`],
    connect: grpcConnector({ tls: null }),
    callTimeoutMs: CALL_MS,
  });
}
