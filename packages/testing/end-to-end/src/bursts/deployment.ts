/** Starts the members and the proxy that a burst needs, and sends the burst. */

import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import {
  Cluster,
  type ClusterMember,
  freePorts,
  messageOf,
  OpensslCa,
  PeerProcess,
  type ServerCommand,
  TemporaryDirectory,
} from "@kvorum/testkit";
import type { Burst, BurstClient } from "./burst.ts";

/** Includes the time to build a client. */
const BURST_TIMEOUT_MS = 240_000;
/** The first member becomes the leader. It must not be replaced while it is paused. */
const FOLLOWER_FLAGS = ["--heartbeat-interval=500", "--election-timeout=10000"];

/** Starts the error of a client that did not complete its steps. */
export const CLIENT_FAILED = "the client failed";

export interface BurstResult {
  /** The number of failed calls for each error message, with numbers masked. */
  readonly errors: ReadonlyMap<string, number>;
  /** The peak resident memory of the member that the client connected to. */
  readonly peakMib: number;
  readonly logs: string;
}

export function tlsFlags(authority: OpensslCa): string[] {
  const alternativeNames = "IP:127.0.0.1,DNS:localhost";
  const { cert, key } = authority.issue({ name: "member", commonName: "member", alternativeNames });
  return [
    ...[`--cert-file=${cert}`, `--key-file=${key}`],
    ...[
      `--peer-cert-file=${cert}`,
      `--peer-key-file=${key}`,
      `--peer-trusted-ca-file=${authority.cert}`,
    ],
  ];
}

export async function sendBurst(
  command: ServerCommand,
  client: BurstClient,
  burst: Burst,
): Promise<BurstResult> {
  using directory = TemporaryDirectory.create({ name: "burst" });
  const authority = new OpensslCa(directory.path);
  const hasTls = burst.route === "tls";
  const isSingle = burst.member === "single";
  const first: ServerCommand = { ...command, argv: [...command.argv, "--election-timeout=2000"] };
  const follower: ServerCommand = { ...command, argv: [...command.argv, ...FOLLOWER_FLAGS] };
  const cluster = await Cluster.start({
    programs: isSingle ? [first] : [first, follower, follower],
    flags: hasTls ? tlsFlags(authority) : [],
    hasTls,
  });
  let proxy: PeerProcess | null = null;
  let resuming: NodeJS.Timeout | undefined;
  try {
    const leader = await cluster.leader();
    const member = isSingle ? leader : (await cluster.followers())[0]!;
    const [port] = (await freePorts(1)) as [number];
    proxy = startProxy(command, burst, member, port, directory.path);
    await proxy?.eventually(async () => {
      const socket = connect(port, "127.0.0.1");
      await once(socket, "connect");
      socket.destroy();
    });
    const messages = await client(burst, {
      url: proxy === null ? (member.tlsClientUrl ?? member.clientUrl) : `http://127.0.0.1:${port}`,
      caFile: authority.cert,
      signal: AbortSignal.timeout(BURST_TIMEOUT_MS),
      ready() {
        if (burst.pauseMs === 0) return;
        leader.pause();
        resuming = setTimeout(() => leader.resume(), burst.pauseMs);
      },
    }).catch((error: unknown) => [`${CLIENT_FAILED}: ${messageOf(error)}`]);
    const errors = new Map<string, number>();
    for (const message of messages) {
      const kind = message.replaceAll(/\d{2,}/g, "N");
      errors.set(kind, (errors.get(kind) ?? 0) + 1);
    }
    return {
      errors,
      peakMib: peakMibOf(member),
      logs: `${cluster.logs()}\n${proxy?.output ?? ""}`,
    };
  } finally {
    clearTimeout(resuming);
    await proxy?.stop();
    await cluster.dispose();
  }
}

function startProxy(
  { argv: [program, ...args] }: ServerCommand,
  { route, client }: Burst,
  { place }: ClusterMember,
  port: number,
  directory: string,
): PeerProcess | null {
  const [front, back] = [`127.0.0.1:${port}`, `127.0.0.1:${place.clientPort}`];
  if (route === "grpc-proxy") {
    const flags = [`--endpoints=${back}`, `--listen-addr=${front}`, `--data-dir=${directory}`];
    return new PeerProcess(program, [...args, "grpc-proxy", "start", ...flags]);
  }
  if (route !== "haproxy") return null;
  const protocol = client === "gateway" ? "" : "proto h2";
  const lines = [
    ...["global", "maxconn 1000", "tune.h2.max-concurrent-streams 1000"],
    ...[
      "listen etcd",
      "mode http",
      `bind ${front} ${protocol}`,
      `server member ${back} ${protocol}`,
    ],
    ...["timeout connect 1m", "timeout client 5m", "timeout server 5m"],
  ];
  const path = join(directory, "haproxy.cfg");
  writeFileSync(path, `${lines.join("\n")}\n`);
  return new PeerProcess("haproxy", ["-db", "-f", path]);
}

function peakMibOf({ pid, label, output }: ClusterMember): number {
  if (pid === null) throw new Error(`${label} exited:\n${output.slice(-3000)}`);
  return Math.round(
    Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]) / 1024,
  );
}
