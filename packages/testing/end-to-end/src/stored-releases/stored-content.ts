/**
 * Dumps a member's client-visible state as JSON lines: keys with their revisions, leases, users,
 * roles, members, alarms and the consistency hash. Used to compare what one release stored with
 * what a later release serves.
 */

import type { MemberProcess } from "@kvorum/testkit";
import { auth, type Client, cluster, kv, lease, maintenance } from "@kvorum/transport";

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64");

export async function storedContent(client: Client): Promise<string[]> {
  const lines: object[] = [];
  const { kvs } = await client.unary(kv.range, ALL_KEYS);
  for (const { key, value, createRevision, modRevision, version, lease: leaseId } of kvs) {
    lines.push({
      key: base64(key),
      value: base64(value),
      createRevision,
      modRevision,
      version,
      ...(leaseId === 0n ? {} : { lease: leaseId.toString(16) }),
    });
  }
  const { leases } = await client.unary(lease.leases, {});
  for (const { ID } of leases.sort((a, b) => (a.ID < b.ID ? -1 : 1))) {
    const { grantedTTL, keys } = await client.unary(lease.timeToLive, { ID, keys: true });
    lines.push({ lease: ID.toString(16), grantedTtl: grantedTTL, keys: keys.map(base64).sort() });
  }
  const { users } = await client.unary(auth.userList, {});
  for (const name of users) {
    const { roles } = await client.unary(auth.userGet, { name });
    lines.push({ user: name, roles });
  }
  const { roles } = await client.unary(auth.roleList, {});
  for (const role of roles) {
    const { perm } = await client.unary(auth.roleGet, { role });
    const permissions = perm.map(({ permType, key, rangeEnd }) => ({
      type: permType,
      key: base64(key),
      rangeEnd: base64(rangeEnd),
    }));
    lines.push({ role, permissions });
  }
  const { members } = await client.unary(cluster.memberList, {});
  for (const { ID, name, peerURLs } of members) {
    lines.push({ member: ID.toString(16), name, peerUrls: peerURLs });
  }
  const { alarms } = await client.unary(maintenance.alarm, {});
  for (const { memberID, alarm } of alarms) lines.push({ alarm, member: memberID.toString(16) });
  const { hash } = await client.unary(maintenance.hashKv, {});
  lines.push({ hash });
  return lines.map((line) => JSON.stringify(line));
}

/** Returns the member's v2 store without the TTLs, which depend on the time. */
export async function v2Store(member: MemberProcess): Promise<unknown> {
  const response = await fetch(`${member.clientUrl}/v2/keys/?recursive=true&sorted=true`);
  return JSON.parse(await response.text(), (key, value) => (key === "ttl" ? undefined : value))
    .node;
}
