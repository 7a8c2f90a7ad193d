/** Determines the state of another member through its peer port, which needs no login and no quorum. */

import { messageOf } from "@kvorum/base";
import { HttpClient, type TlsSettings } from "@kvorum/net";
import type { LogEnd, PeerState } from "./objection.ts";

/** Long enough for an election with default settings. */
const TIMEOUT_MS = 5000;
const ABSENT =
  /^(ECONNREFUSED|EHOSTUNREACH|EHOSTDOWN|ENETUNREACH|ENOTFOUND|EAI_AGAIN|ENOENT|ETIMEDOUT)$/;
const BY_CAUTION = ["has a quorum", "running", "unknown", "unreachable"];

type Probe = Pick<PeerState, "state" | "last" | "error">;

/** @param clusterId - if null, a member of any cluster is treated as the peer. */
export async function probePeer(
  urls: readonly string[],
  clusterId: bigint | null,
  identity: Pick<TlsSettings, "cert" | "key">,
): Promise<Probe> {
  // The requests contain no secret, and a response can only prevent the recovery. Verifying the
  // server would therefore add no protection, but could hide a running member.
  const client = new HttpClient({ tls: () => ({ ...identity, isServerVerified: false }) });
  const probes = await Promise.all(
    urls.map((url) => probeUrl(client, url, clusterId?.toString(16))),
  );
  probes.sort((a, b) => BY_CAUTION.indexOf(a.state) - BY_CAUTION.indexOf(b.state));
  return probes[0] ?? { state: "unreachable", last: null, error: "it has no peer URL" };
}

async function probeUrl(client: HttpClient, url: string, clusterId?: string): Promise<Probe> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  let isConnected = false;
  // A frozen member accepts connections, but never completes a TLS handshake.
  const onAccepted = (): void => {
    isConnected = true;
  };
  const headers = { "X-Etcd-Cluster-ID": clusterId };
  const get = (path: string) => client.send(url, { path, headers, signal, onAccepted });
  // A member responds to /downgrade/enabled only after a linearizable read.
  const [members, status, read] = await Promise.allSettled([
    get("/members"),
    get("/kvorum/status"),
    get("/downgrade/enabled"),
  ]);
  const failed = (state: Probe["state"], error: string): Probe => ({ state, last: null, error });
  if (members.status === "rejected") {
    if (!isConnected && ABSENT.test(members.reason?.code))
      return failed("unreachable", members.reason.code);
    if (!signal.aborted) return failed("unknown", messageOf(members.reason));
    return failed(isConnected ? "unknown" : "unreachable", "timed out");
  }
  const reportedId = members.value.headers["x-etcd-cluster-id"];
  if (reportedId === undefined) return failed("unknown", `HTTP status ${members.value.status}`);
  if (reportedId !== (clusterId ?? reportedId))
    return failed("unreachable", "another cluster uses its peer URL");

  const bodyOf = (result: typeof read) =>
    result.status === "fulfilled" && result.value.status === 200 ? `${result.value.body}` : null;
  return {
    state: bodyOf(read) === null ? "running" : "has a quorum",
    last: logEndOf(bodyOf(status) ?? "{}"),
    error: null,
  };
}

/** Go etcd and earlier releases do not report the end of their log. */
function logEndOf(status: string): LogEnd | null {
  const { lastIndex: index, lastTerm: term } = JSON.parse(status);
  return Number.isInteger(index) && Number.isInteger(term) ? { index, term } : null;
}
