/** Finds out whether the records that a command has stored protect the cluster. */

import { GrpcStatus } from "@kvorum/base";
import { auth, type Client, ClientError, pause } from "@kvorum/client";
import { adminMethod } from "../calls/admin-call.ts";
import { enforcementCall, type MemberEnforcement } from "../records/enforcement.ts";
import type { RecordKind } from "../records/records.ts";
import type { Session } from "./session.ts";

const POLL_MS = 100;
const MAX_POLLS = 50;

const REASONS = {
  behind: "has not applied the change yet",
  unable: "runs Go etcd or an earlier release of Kvorum",
  unreachable: "does not respond",
};

/** Returns the members that do not enforce the current records, after a wait for those that are behind. */
export async function nonEnforcingMembers(
  session: Session,
  client: Client,
  kind: RecordKind,
): Promise<(MemberEnforcement & { readonly reason: string })[]> {
  for (let polls = 1; ; polls++) {
    const members = await readEnforcement(client, kind);
    if (polls === MAX_POLLS || members.every(({ state }) => state !== "behind")) {
      return members.flatMap(({ name, state }) =>
        state === "enforcing" ? [] : [{ name, state, reason: REASONS[state] }],
      );
    }
    await pause(POLL_MS, session.signal);
    session.signal.throwIfAborted();
  }
}

export async function noteOpenRecords(
  session: Session,
  client: Client,
  kind: RecordKind,
): Promise<void> {
  if ((await client.unary(auth.status, {})).enabled) return;
  session.note(`Authentication is disabled, so any client can change or remove the ${kind}.`);
}

async function readEnforcement(client: Client, kind: RecordKind): Promise<MemberEnforcement[]> {
  const method = adminMethod<{ members: MemberEnforcement[] }>(enforcementCall(kind), "read");
  try {
    return (await client.unary(method, {})).members;
  } catch (error) {
    if (!(error instanceof ClientError) || error.status !== GrpcStatus.Unimplemented) throw error;
    return [{ name: "the member that --endpoints names", state: "unable" }];
  }
}
