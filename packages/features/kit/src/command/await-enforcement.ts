/** Finds out whether the records that a command has stored protect the cluster. */

import { GrpcStatus } from "@kvorum/base";
import { auth, type Client, ClientError, cluster, pause } from "@kvorum/transport";
import { adminMethod } from "../calls/admin-call.ts";
import { enforcementCall, type MemberEnforcement } from "../records/enforcement.ts";
import type { RecordKind } from "../records/records.ts";
import { clientPerEndpoint } from "./endpoint-clients.ts";
import type { Session } from "./session.ts";

const POLL_MS = 100;
const MAX_POLLS = 50;

const REASONS = {
  behind: "has not applied the change yet",
  unable: "runs Go etcd or an earlier release of Kvorum",
  unreachable: "does not respond",
};
const PROXY_REASON = "is a gRPC proxy, which hides the members. Set --endpoints to the members.";

type Report = MemberEnforcement & { readonly reason?: string };

/** A gRPC proxy lists the proxies as the members, without peer URLs. */
export const isProxyList = (
  members: readonly { readonly peerURLs: readonly string[] }[],
): boolean => members.length > 0 && members.every(({ peerURLs }) => peerURLs.length === 0);

/** Returns the members that do not enforce the current records, after a wait for those that are behind. */
export async function nonEnforcingMembers(
  session: Session,
  client: Client,
  kind: RecordKind,
): Promise<(MemberEnforcement & { readonly reason: string })[]> {
  let others: Client[] | undefined;
  for (let polls = 1; ; polls++) {
    const members: Report[] =
      (await readEnforcement(client, kind)) ??
      (await readFromEndpoints([client, ...(others ??= await clientPerEndpoint(session))], kind));
    if (polls === MAX_POLLS || members.every(({ state }) => state !== "behind")) {
      return members.flatMap(({ name, state, reason }) =>
        state === "enforcing" ? [] : [{ name, state, reason: reason ?? REASONS[state] }],
      );
    }
    await pause(POLL_MS, session.signal);
    session.signal.throwIfAborted();
  }
}

/** Whether every member responds, and reads the overflow roles. */
export async function allMembersReadOverflow(client: Client): Promise<boolean> {
  const members = await readEnforcement(client, "schemas");
  return members?.every(({ readsOverflow }) => readsOverflow === true) ?? false;
}

export async function noteOpenRecords(
  session: Session,
  client: Client,
  kind: RecordKind,
): Promise<void> {
  if ((await client.unary(auth.status, {})).enabled) return;
  session.note(`Authentication is disabled, so any client can change or remove the ${kind}.`);
}

/** Returns null if the member that responds has no such call. */
async function readEnforcement(
  client: Client,
  kind: RecordKind,
): Promise<MemberEnforcement[] | null> {
  const method = adminMethod<{ members: MemberEnforcement[] }>(enforcementCall(kind), "read");
  try {
    return (await client.unary(method, {})).members;
  } catch (error) {
    if (!(error instanceof ClientError) || error.status !== GrpcStatus.Unimplemented) throw error;
    return null;
  }
}

/** Requests the report from each endpoint. If none has it, names the members behind the endpoints. */
async function readFromEndpoints(clients: readonly Client[], kind: RecordKind): Promise<Report[]> {
  const unable = new Map<string, string>();
  const failures: ClientError[] = [];
  for (const client of clients) {
    try {
      const report = await readEnforcement(client, kind);
      if (report !== null) return report;
      const { header, members } = await client.unary(cluster.memberList, {});
      const id = header?.memberId ?? 0n;
      const name = members.find(({ ID }) => ID === id)?.name || id.toString(16);
      unable.set(name, isProxyList(members) ? PROXY_REASON : REASONS.unable);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      failures.push(error);
    }
  }
  if (unable.size === 0) throw failures[0];
  return [...unable].map(([name, reason]) => ({ name, state: "unable", reason }));
}
