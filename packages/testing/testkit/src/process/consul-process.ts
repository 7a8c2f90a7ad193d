/** A real Consul server in development mode, on loopback and without update checks. */

import assert from "node:assert/strict";
import { freePorts } from "@kvorum/base/testing";
import { PeerProcess } from "./peer-process.ts";

export interface ConsulProcess {
  readonly process: PeerProcess;
  readonly url: string;
  readonly dnsPort: number;
}

/**
 * Starts a Consul server whose node is named `127.0.0.1`. Kvorum's Consul API uses the same node
 * name for a local client.
 * @param dataDirectory - without it, the server keeps its data in memory.
 */
export async function startConsul(
  flags: readonly string[] = [],
  dataDirectory?: string,
): Promise<ConsulProcess> {
  const [http, dns, server, serf] = await freePorts(4);
  const ports = `ports { http = ${http} dns = ${dns} server = ${server} serf_lan = ${serf} serf_wan = -1 grpc = -1 }`;
  const process = new PeerProcess("consul", [
    "agent",
    ...(dataDirectory === undefined
      ? ["-dev"]
      : ["-server", "-bootstrap", `-data-dir=${dataDirectory}`]),
    "-node=127.0.0.1",
    "-bind=127.0.0.1",
    "-client=127.0.0.1",
    "-log-level=err",
    ...flags,
    `-hcl=disable_update_check = true connect { enabled = false } ${ports}`,
  ]);
  const url = `http://127.0.0.1:${http}`;
  try {
    await process.eventually(async () =>
      assert.match(
        await (await fetch(`${url}/v1/health/service/consul?passing`)).text(),
        /serfHealth/,
      ),
    );
  } catch (error) {
    await process.stop();
    throw error;
  }
  return { process, url, dnsPort: dns! };
}
