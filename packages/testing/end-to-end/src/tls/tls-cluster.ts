/**
 * A cluster whose members use TLS between peers and on an additional client port. The plaintext
 * client port stays open for the harness's own requests.
 */

import type { TestContext } from "node:test";
import { ClusterMember, freePorts, type ServerCommand } from "@kvorum/testkit";

export interface TlsMember {
  readonly member: ClusterMember;
  /** `https://127.0.0.1:port` for clients. */
  readonly secureUrl: string;
  readonly securePort: number;
}

export interface TlsClusterOptions {
  /** One command per member: m1, m2, ... */
  readonly programs: readonly ServerCommand[];
  /** TLS flags of the member with this index. */
  readonly flags: (index: number) => readonly string[];
}

const HOST = "127.0.0.1";

/**
 * Launches the members of a new cluster with https peer URLs, without waiting for them to serve.
 */
export async function launchTlsCluster(
  t: Pick<TestContext, "after">,
  { programs, flags }: TlsClusterOptions,
): Promise<readonly TlsMember[]> {
  const ports = await freePorts(programs.length * 3);
  const members = programs.map((command, index): TlsMember => {
    const [clientPort, peerPort, securePort] = ports.slice(index * 3) as [number, number, number];
    const secureUrl = `https://${HOST}:${securePort}`;
    const peerUrl = `https://${HOST}:${peerPort}`;
    const clientUrls = `http://${HOST}:${clientPort},${secureUrl}`;
    const member = new ClusterMember({
      name: `m${index + 1}`,
      command,
      place: { host: HOST, clientPort, peerPort, launcher: [], advertisedPeerUrl: peerUrl },
      flags: [
        `--listen-peer-urls=${peerUrl}`,
        `--listen-client-urls=${clientUrls}`,
        `--advertise-client-urls=${clientUrls}`,
        ...flags(index),
      ],
      bootstrap: { initialCluster: "", state: "new" },
      parentDirectory: null,
    });
    return { member, secureUrl, securePort };
  });
  t.after(async () => {
    await Promise.all(members.map(({ member }) => member.dispose({ keepFiles: false })));
  });
  const initialCluster = members.map(({ member }) => `${member.name}=${member.peerUrl}`).join(",");
  for (const { member } of members) {
    member.bootstrap = { initialCluster, state: "new" };
    member.launch();
  }
  return members;
}

/** Like launchTlsCluster, but waits until every member is serving. */
export async function startTlsCluster(
  t: Pick<TestContext, "after">,
  options: TlsClusterOptions,
): Promise<readonly TlsMember[]> {
  const members = await launchTlsCluster(t, options);
  await Promise.all(
    members.map(async ({ member }) => {
      await member.serving();
      await member.status();
    }),
  );
  return members;
}
