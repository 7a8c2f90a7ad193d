/** Three members in network namespaces, HAProxy, and one application for each kind of client. */

import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Etcd, type Lease } from "@kvorum/library";
import {
  Cluster,
  type ClusterMember,
  freePorts,
  NamespaceNetwork,
  PeerProcess,
  type ServerCommand,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { Application, LOCK_TTL_SECONDS, TICK_KEY } from "./application.ts";
import { type MatrixClient, PASSWORD } from "./client.ts";
import type { Cell, FaultTarget } from "./faults.ts";
import { GoDriver } from "./go-driver.ts";
import { gatewayClient, libraryClient } from "./node-clients.ts";

const TICK_INTERVAL_MS = 500;

export interface Deployment extends FaultTarget {
  readonly applications: readonly Application[];
  /** Holds the locks for which the applications wait. */
  readonly holder: Lease;
  /** The times at which the writes of TICK_KEY were acknowledged. */
  readonly tickTimes: readonly number[];
}

/** Registers an action to run after the cell. The actions run in reverse order. */
type Defer = (cleanup: () => unknown) => void;

export async function deploy(
  server: ServerCommand,
  { fault, role }: Cell,
  defer: Defer,
): Promise<Deployment> {
  const network = NamespaceNetwork.create(3);
  defer(() => network.dispose());
  // Kvorum must not get more of a busy CPU than Go etcd and the clients.
  const flags = [
    "--bcrypt-cost=4",
    ...(server.isKvorum ? ["--nice=0"] : []),
    ...(fault.needsSignedTokens ? [signedTokensFlag(defer)] : []),
    ...(fault.flags ?? []),
  ];
  const cluster = await Cluster.start({ programs: [server, server, server], network, flags });
  defer(() => cluster.dispose({ keepFiles: Boolean(process.env["KVORUM_KEEP_FAILED"]) }));
  const [victim, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await cluster.moveLeader(role === "leader" ? victim : third);
  const token = await enableAuth(third);
  const admin = new Etcd({
    endpoints: [third.clientUrl],
    user: "root",
    password: PASSWORD,
    timeoutMs: 20_000,
  });
  defer(() => admin.close());
  const target = { network, victim, others: [second, third], admin };
  await fault.prepare?.(target);

  const tickTimes: number[] = [];
  const tick = () => admin.put(TICK_KEY, "").then(() => tickTimes.push(performance.now()));
  const ticker = setInterval(() => void Promise.allSettled([tick()]), TICK_INTERVAL_MS);
  defer(() => clearInterval(ticker));

  const urls = cluster.members.map(({ clientUrl }) => clientUrl);
  const driver = new GoDriver();
  defer(() => driver.close());
  const connectors = new Map<string, () => MatrixClient | Promise<MatrixClient>>();
  for (const [name, endpoints] of Object.entries({
    "one endpoint": urls.slice(0, 1),
    "two endpoints": urls.slice(0, 2),
    "all endpoints": urls,
    HAProxy: [await startHaproxy(urls, defer)],
  })) {
    // A client with a fixed token never logs in, like the client of a cluster without auth.
    connectors.set(`Go, ${name}`, () => driver.connect(endpoints, { token }));
    connectors.set(`Go, ${name}, password`, () =>
      driver.connect(endpoints, { password: PASSWORD }),
    );
  }
  connectors.set("Go, healthy member", () => driver.connect([second.clientUrl], { token }));
  connectors.set("JSON gateway", () => gatewayClient(victim.clientUrl, third.clientUrl, token));
  connectors.set("library", () => libraryClient(urls));

  const applications: Application[] = [];
  for (const [name, connect] of connectors) {
    const clients = await Promise.all([connect(), connect()]);
    for (const client of clients) defer(() => client.close?.());
    applications.push(new Application(name, admin, ...clients));
  }
  const holder = await admin.lease(LOCK_TTL_SECONDS);
  await Promise.all(applications.map((application) => application.start(holder)));
  return { ...target, applications, holder, tickTimes };
}

function signedTokensFlag(defer: Defer): string {
  const directory = TemporaryDirectory.create({ name: "token-key" });
  defer(() => directory.remove());
  const path = join(directory.path, "key");
  writeFileSync(path, randomUUID());
  return `--auth-token=jwt,sign-method=HS256,priv-key=${path},ttl=1h`;
}

/** Returns a token of the user root. */
async function enableAuth(member: ClusterMember): Promise<string> {
  const client = await member.control();
  const root = { name: "root", password: PASSWORD };
  await client.invoke("Auth/UserAdd", root);
  await client.invoke("Auth/UserGrantRole", { user: "root", role: "root" });
  await client.invoke("Auth/AuthEnable", {});
  return (await client.invoke<{ token: string }>("Auth/Authenticate", root)).token;
}

/** Starts a TCP proxy that sends new connections to the first healthy member, and returns its URL. */
async function startHaproxy(urls: readonly string[], defer: Defer): Promise<string> {
  const directory = TemporaryDirectory.create({ name: "haproxy" });
  defer(() => directory.remove());
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const path = join(directory.path, "haproxy.cfg");
  const lines = [
    "global",
    "maxconn 100",
    "listen etcd",
    `bind ${address}`,
    "timeout connect 1s",
    "timeout client 5m",
    "timeout server 5m",
    "option httpchk GET /health",
    // With the defaults, a failover takes 5 to 11 s, depending only on the phases of the timers.
    "option redispatch",
    "default-server inter 1s fastinter 250",
    "timeout check 2s",
    ...urls.map(
      (url, index) => `server m${index} ${new URL(url).host} check${index > 0 ? " backup" : ""}`,
    ),
  ];
  writeFileSync(path, `${lines.join("\n")}\n`);
  const proxy = new PeerProcess("haproxy", ["-db", "-f", path]);
  defer(() => proxy.stop());
  await proxy.eventually(async () => (await fetch(`http://${address}/version`)).text());
  return `http://${address}`;
}
