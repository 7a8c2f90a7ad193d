/** The changes that `kvorum member add` and `replace` make in the cluster. Each one is idempotent. */

import {
  addRecord,
  nonEnforcingMembers,
  removeMember,
  type Session,
} from "@kvorum/feature-kit/command";
import { auth, type Client, ClientError } from "@kvorum/transport";
import type { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { knownKeys, recordRevoked } from "../cluster/key-register.ts";
import { joinUser } from "../cluster/member-config.ts";
import { FileBatch } from "../files/file-batch.ts";
import { retryIdempotent } from "../revocation/retry.ts";
import type { Change } from "./unfinished.ts";

export interface Action {
  /** A line of the plan. */
  readonly text: string;
  run(): Promise<void> | void;
}

export interface Context {
  readonly session: Session;
  readonly client: Client;
  readonly directory: ClusterDirectory;
}

export function clusterActions(context: Context, change: Change): Action[] {
  const { session, client } = context;
  const { member, oldId, oldKeyIds } = change;
  const actions: Action[] = [];
  if (oldId !== null) {
    actions.push({
      text: `Remove the dead member ${member.name} (${oldId}).`,
      run: () => removeMember(session, client, BigInt(`0x${oldId}`)),
    });
  }
  if (oldKeyIds.length > 0) {
    actions.push({
      text: `Revoke the ${oldKeyIds.length} keys of the old ${member.name}.`,
      run: () => revoke(context, oldKeyIds),
    });
  }
  actions.push({
    text: `Create the user ${joinUser(member)}, which ${member.name} deletes once it is a voter.`,
    run: () => retryIdempotent(() => createUser(client, change), session.signal),
  });
  return actions;
}

export function userDeletion({ session, client }: Context, name: string): Action {
  const attempt = async () => {
    await client.unary(auth.userDelete, { name }).catch((error: unknown) => {
      if (!(error instanceof ClientError && error.code === "UserNotFound")) throw error;
    });
  };
  return { text: `Delete the user ${name}.`, run: () => retryIdempotent(attempt, session.signal) };
}

async function revoke({ session, client, directory }: Context, keyIds: readonly string[]) {
  // The directory comes first, so that doctor reports a revocation that then fails.
  using batch = new FileBatch();
  for (const key of knownKeys(directory)) {
    if (keyIds.includes(key.keyId) && !key.isRevoked) recordRevoked(batch, directory.path, key);
  }
  batch.commit();
  const retry = <Result>(step: () => Promise<Result>) => retryIdempotent(step, session.signal);
  for (const keyId of keyIds) await retry(() => addRecord(client, "revocations", keyId));
  const missing = await retry(() => nonEnforcingMembers(session, client, "revocations"));
  for (const { name, reason } of missing) {
    session.note(`Warning: ${name} ${reason}, so it does not reject the old keys yet.`);
  }
}

async function createUser(client: Client, { member, password }: Change): Promise<void> {
  const name = joinUser(member);
  // A user that is left over may have no password, or one that the dead member's host knows.
  if ((await client.unary(auth.userList, {})).users.includes(name)) {
    await client.unary(auth.userDelete, { name });
  }
  await client.unary(auth.userAdd, { name, password });
  await client.unary(auth.userGrantRole, { user: name, role: "root" });
}
