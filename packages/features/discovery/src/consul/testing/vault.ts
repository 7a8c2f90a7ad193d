import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { freePorts, PeerProcess, TemporaryDirectory } from "@kvorum/testkit";

/** Starts Vault with the Consul API as its storage. `call` retries until the request succeeds. */
export async function startVault(t: TestContext, consulPort: number) {
  const directory = TemporaryDirectory.create({ name: "vault" });
  t.after(() => directory.remove());
  const path = join(directory.path, "config.json");
  const ports = await freePorts(2);
  const [address, cluster_address] = ports.map((port) => `127.0.0.1:${port}`);
  const config = {
    storage: { consul: { address: `127.0.0.1:${consulPort}` } },
    listener: { tcp: { address, cluster_address, tls_disable: true } },
    api_addr: `http://${address}`,
    cluster_addr: `https://${cluster_address}`,
    disable_mlock: true,
  };
  writeFileSync(path, JSON.stringify(config));
  const peer = new PeerProcess("vault", ["server", `-config=${path}`]);
  t.after(() => peer.stop());
  const call = (route: string, token = "", body?: object) =>
    peer.eventually(async () => {
      const request = {
        method: body ? "PUT" : "GET",
        headers: { "x-vault-token": token },
        body: body ? JSON.stringify(body) : null,
      };
      const response = await fetch(`http://${address}/v1/${route}`, request);
      const text = await response.text();
      assert.ok(response.ok, `${route}: ${text}`);
      return JSON.parse(text || "null");
    });
  return { peer, call, port: ports[0]! };
}
