/** Starts a server's gRPC proxy or TCP gateway in front of a member. */

import assert from "node:assert/strict";
import { freePorts, isHealthy, PeerProcess } from "@kvorum/testkit";
import type { ScenarioSite } from "./scenario.ts";

export interface ProxyProcess {
  readonly port: number;
  readonly pid: number;
}

export async function startProxy(
  site: ScenarioSite,
  kind: "grpc-proxy" | "gateway",
  memberPort: number,
  ...flags: readonly string[]
): Promise<ProxyProcess> {
  const [port] = await freePorts(1);
  const [program, ...first] = site.options.command.argv;
  const proxy = new PeerProcess(program, [
    ...first,
    kind,
    "start",
    `--listen-addr=127.0.0.1:${port}`,
    `--endpoints=127.0.0.1:${memberPort}`,
    ...(kind === "grpc-proxy" ? [`--advertise-client-url=127.0.0.1:${port}`] : []),
    ...flags,
  ]);
  site.onDispose(() => proxy.stop());
  await proxy.eventually(async () => assert.ok(await isHealthy(port!), "the proxy is not healthy"));
  return { port: port!, pid: proxy.pid };
}
