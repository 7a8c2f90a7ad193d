import { freePorts, MemberProcess, type ServerCommand } from "@kvorum/testkit";

/**
 * Starts a single-member cluster that matches the recordings. Its IDs are derived from the cluster
 * token and the advertised peer URL, which is never dialed. Its client port has four digits, like
 * 2379, so that tables have the same widths.
 */
export async function startMember(
  command: ServerCommand,
  flags: readonly string[] = [],
): Promise<MemberProcess> {
  // `fetch` rejects several ports below 7000, such as 6000.
  const clientPort = (await freePorts(1, { first: 7000, end: 10_000 }))[0]!;
  return MemberProcess.start({
    command,
    name: "default",
    clientPort,
    flags: [
      `--advertise-client-urls=http://localhost:${clientPort}`,
      "--initial-advertise-peer-urls=http://localhost:2380",
      "--initial-cluster=default=http://localhost:2380",
      "--initial-cluster-token=etcd-cluster",
      ...flags,
    ],
  });
}
