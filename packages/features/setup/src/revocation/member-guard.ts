/** Refuses to revoke a key that a current member uses. */

import { dirname, join } from "node:path";
import { GrpcStatus } from "@kvorum/base";
import { invalidInput } from "@kvorum/command-kit";
import {
  adminMethod,
  keyIdOf,
  presentedChain,
  type Session,
  tlsAddress,
} from "@kvorum/feature-kit/command";
import { matchesHost, parseCertificate } from "@kvorum/net";
import { type Client, ClientError } from "@kvorum/transport";
import type { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { peerUrl } from "../cluster/inventory.ts";
import type { KnownKey } from "../cluster/key-register.ts";
import { MEMBER_KEYS_CALL, type MemberKeys } from "../member/member-keys.ts";

export interface ListedMember {
  readonly ID: bigint;
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
}

export interface GuardedCluster {
  readonly client: Client;
  readonly members: readonly ListedMember[];
  readonly directory: ClusterDirectory | null;
}

export async function protectMembers(
  session: Session,
  { client, members, directory }: GuardedCluster,
  keys: readonly KnownKey[],
): Promise<void> {
  const reported = await reportedKeys(client);
  const checks = members.map(async (member) => {
    const id = member.ID.toString(16);
    const name = member.name || id;
    for (const key of keys) {
      const isUsed =
        reported[id]?.includes(key.keyId) ?? (await seemsToUse(session, member, key, directory));
      if (!isUsed) continue;
      const verb = reported[id] === undefined ? "may use" : "uses";
      throw invalidInput(
        `nothing was revoked, because the member ${name} ${verb} the key of ${key.path}.\n` +
          `Install new keys on it first (kvorum cert issue ${name} --new-key), or remove it (etcdctl member remove ${id}).`,
      );
    }
  });
  await Promise.all(checks);
}

async function reportedKeys(client: Client): Promise<MemberKeys> {
  try {
    return await client.unary(adminMethod<MemberKeys>(MEMBER_KEYS_CALL, "read"), {});
  } catch (error) {
    if (error instanceof ClientError && error.status === GrpcStatus.Unimplemented) return {};
    throw error;
  }
}

/** Decides for a member that is down, or that runs Go etcd or an earlier release. */
async function seemsToUse(
  session: Session,
  member: ListedMember,
  { keyId, files, certificates: [certificate] }: KnownKey,
  directory: ClusterDirectory | null,
): Promise<boolean> {
  const listed = directory?.inventory.members.find((one) =>
    member.name === "" ? member.peerURLs.includes(peerUrl(one)) : one.name === member.name,
  );
  const folder = listed && join(directory!.path, listed.name);
  if (files.some((file) => dirname(file) === folder)) return true;
  const urls = [...member.peerURLs, ...member.clientURLs].filter((url) => {
    const address = tlsAddress(url);
    return address !== null && matchesHost(certificate, address.host);
  });
  const tls = (await session.connection()).tls?.() ?? {};
  const timeoutMs = session.flags.durationMs("dial-timeout");
  const chains = await Promise.all(urls.map((url) => presentedChain(url, { tls, timeoutMs })));
  // If neither a handshake nor a folder shows the member's key, any key for its address may be it.
  return chains.some(([leaf]) =>
    leaf === undefined ? listed === undefined : keyIdOf(parseCertificate(leaf.raw)) === keyId,
  );
}
