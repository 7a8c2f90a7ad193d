/**
 * Test helper that populates a member, reads all of its client-visible state, and moves its data
 * between implementations by restarting it with another binary or running `etcdutl hand-back`.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { bytesToHex, bytesToLatin1, utf8ToBytes } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import {
  type ClusterMember,
  kvorumServer,
  referenceServer,
  repositoryRoot,
  type ServerCommand,
} from "@kvorum/testkit";

export const go: ServerCommand | null = referenceServer();
export const kvorum: ServerCommand | null = kvorumServer();

/** The `skip` option for tests that need both Go etcd and Kvorum. */
export const skipWithoutBoth: string | false =
  go === null
    ? "not on PATH: etcd"
    : kvorum === null
      ? "packages/commands/etcd is not built"
      : false;

/** Triggers snapshots early, so that the log does not start at its first entry. */
export const goFlags: readonly string[] = ["--snapshot-count", "40"];

export const bytes = utf8ToBytes;

/** Long enough that only a hang exceeds it, even on a busy host. */
const CALL_LIMIT_MS = 180_000;
const START_LIMIT_MS = 180_000;
const NO_SPACE = 1;
const AUTH_CHANGES_PER_FILL = 8;

/** A member's client-visible state, normalized for comparison. */
export interface DataState {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly revision: number;
  readonly hash: number;
  readonly compactRevision: number;
  readonly keys: readonly object[];
  readonly grants: readonly object[];
  readonly alarms: readonly object[];
  readonly members: readonly etcdserverpb.Member[];
  readonly granted: object;
  readonly permissions: object;
}

export class DataOwner {
  readonly member: ClusterMember;
  /** The token sent with each call once authentication is enabled. */
  #token: string | null = null;

  constructor(member: ClusterMember) {
    this.member = member;
  }

  async call<T>(method: string, request: object = {}): Promise<T> {
    const metadata = this.#token === null ? [] : [["token", this.#token] as const];
    const client = await this.member.control();
    return client.invoke<T>(method, request, { timeoutMs: CALL_LIMIT_MS, metadata });
  }

  async logIn(name: string, password: string): Promise<void> {
    this.#token = null;
    const request = { name, password };
    const reply = await this.call<etcdserverpb.AuthenticateResponse>("Auth/Authenticate", request);
    this.#token = reply.token;
  }

  /** Returns all client-visible state. */
  async state(): Promise<DataState> {
    const hash = await this.call<etcdserverpb.HashKVResponse>("Maintenance/HashKV");
    const { kvs } = await this.call<etcdserverpb.RangeResponse>("KV/Range", {
      key: Uint8Array.of(0),
      rangeEnd: Uint8Array.of(0),
    });
    const { leases } = await this.call<etcdserverpb.LeaseLeasesResponse>("Lease/LeaseLeases");
    const ids = leases.map(({ ID }) => ID).sort((a, b) => (a < b ? -1 : 1));
    const grants: object[] = [];
    for (const ID of ids) {
      const { grantedTTL, keys } = await this.call<etcdserverpb.LeaseTimeToLiveResponse>(
        "Lease/LeaseTimeToLive",
        { ID, keys: true },
      );
      grants.push({ ID, grantedTTL, keys: keys.map((key) => bytesToLatin1(key)).sort() });
    }
    const { alarms } = await this.call<etcdserverpb.AlarmResponse>("Maintenance/Alarm", {
      action: 0,
    });
    const { members } = await this.call<etcdserverpb.MemberListResponse>("Cluster/MemberList");
    return {
      clusterId: hash.header!.clusterId,
      memberId: hash.header!.memberId,
      revision: hash.header!.revision,
      hash: hash.hash,
      compactRevision: hash.compactRevision,
      keys: kvs.map((kv) => ({ ...kv, key: bytesToHex(kv.key), value: bytesToHex(kv.value) })),
      grants,
      alarms,
      members: [...members].sort((a, b) => (a.ID < b.ID ? -1 : 1)),
      ...(await this.#auth()),
    };
  }

  async #auth(): Promise<Pick<DataState, "granted" | "permissions">> {
    const users = await this.call<etcdserverpb.AuthUserListResponse>("Auth/UserList");
    const roles = await this.call<etcdserverpb.AuthRoleListResponse>("Auth/RoleList");
    const granted: Record<string, readonly string[]> = {};
    for (const name of users.users) {
      const user = await this.call<etcdserverpb.AuthUserGetResponse>("Auth/UserGet", { name });
      granted[name] = user.roles;
    }
    const permissions: Record<string, unknown> = {};
    for (const role of roles.roles) {
      // The root role has all permissions implicitly. Only later releases list them.
      if (role === "root") continue;
      const { perm } = await this.call<etcdserverpb.AuthRoleGetResponse>("Auth/RoleGet", { role });
      permissions[role] = perm.map((one) => ({
        permType: one.permType,
        key: bytesToHex(one.key),
        rangeEnd: bytesToHex(one.rangeEnd),
      }));
    }
    return { granted, permissions };
  }

  /**
   * Checks the auth revision, which each auth change increments. etcd 3.4 has no RPC that reports
   * it.
   */
  async checkAuthRevision(fills: number): Promise<void> {
    const { authRevision } = await this.call<etcdserverpb.AuthStatusResponse>("Auth/AuthStatus");
    assert.equal(authRevision, 1 + fills * AUTH_CHANGES_PER_FILL);
  }

  async put(key: string, value: string, lease = 0n): Promise<void> {
    await this.call("KV/Put", { key: bytes(key), value: bytes(value), lease });
  }

  /** Writes some data of every kind. `round` makes each call's data unique. */
  async fill(round: number): Promise<void> {
    for (let i = 0; i < 90; i++) await this.put(`key-${i % 37}`, `${round}:${i}`.repeat(i));
    await this.put(`large-${round}`, "x".repeat(300_000));
    await this.call("KV/DeleteRange", { key: bytes("key-3"), rangeEnd: bytes("key-33") });
    const lease = BigInt(1000 + round);
    await this.call("Lease/LeaseGrant", { ID: lease, TTL: 3000 });
    await this.put(`leased-${round}`, "a", lease);
    await this.put(`leased-too-${round}`, "b", lease);
    await this.call("KV/Txn", {
      compare: [{ target: 0, key: bytes("key-1"), version: 0n, result: 1 }],
      success: [
        { requestPut: { key: bytes(`txn-${round}`), value: bytes("1") } },
        { requestDeleteRange: { key: bytes("key-35") } },
        { requestPut: { key: bytes("key-34"), value: bytes("again") } },
      ],
    });
    const { header } = await this.call<etcdserverpb.RangeResponse>("KV/Range", {
      key: bytes("none"),
    });
    await this.call("KV/Compact", { revision: header!.revision - 20, physical: true });
    await this.call("Auth/RoleAdd", { name: `role-${round}` });
    await this.call("Auth/RoleGrantPermission", {
      name: `role-${round}`,
      perm: { permType: 2, key: bytes("key-"), rangeEnd: bytes("key.") },
    });
    await this.call("Auth/UserAdd", { name: `user-${round}`, password: `secret-${round}` });
    await this.call("Auth/UserGrantRole", { user: `user-${round}`, role: `role-${round}` });
    await this.put(`last-${round}`, "of the keys");
    // A 3.4 database does not advance its consistent index for these entries, so their indexes are
    // above the consistent index.
    await this.call("Lease/LeaseGrant", { ID: lease + 500n, TTL: 4000 });
    await this.call("Lease/LeaseGrant", { ID: lease + 600n, TTL: 4000 });
    await this.call("Lease/LeaseRevoke", { ID: lease + 600n });
    await this.call("Auth/UserAdd", { name: `late-${round}`, password: "late" });
    await this.call("Auth/UserGrantRole", { user: `late-${round}`, role: `role-${round}` });
    await this.call("Auth/RoleAdd", { name: `gone-${round}` });
    await this.call("Auth/RoleDelete", { role: `gone-${round}` });
    await this.call("Cluster/MemberAdd", {
      peerURLs: [`http://127.0.0.1:${round + 1}`],
      isLearner: true,
    });
    await this.call("Maintenance/Alarm", { action: 1, memberID: this.member.id, alarm: NO_SPACE });
  }

  async disarm(memberID: bigint): Promise<void> {
    await this.call("Maintenance/Alarm", { action: 2, memberID, alarm: NO_SPACE });
  }

  /**
   * Disarms the alarm, because it blocks writes. Also removes the learner, because only one learner
   * is allowed. Call this before the next `fill`.
   */
  async clear(): Promise<void> {
    await this.disarm(this.member.id);
    const { members } = await this.call<etcdserverpb.MemberListResponse>("Cluster/MemberList");
    const learner = members.find(({ isLearner }) => isLearner);
    if (learner !== undefined) await this.call("Cluster/MemberRemove", { ID: learner.ID });
  }

  /**
   * Like `restartAs`, but for a member with authentication enabled. `restartAs` does not work for
   * such a member, because the harness's readiness check would need a token.
   */
  async restartGuarded(
    command: ServerCommand,
    user: { name: string; password: string },
  ): Promise<void> {
    this.member.command = command;
    this.member.launch();
    await this.member.listening();
    const deadlineMs = performance.now() + START_LIMIT_MS;
    for (;;) {
      try {
        await this.logIn(user.name, user.password);
        return;
      } catch (error) {
        if (performance.now() > deadlineMs) throw error;
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
  }

  async restartAs(command: ServerCommand): Promise<void> {
    this.member.command = command;
    this.member.launch();
    await this.member.serving();
    const { version } = await this.member.status();
    assert.match(version, command.isKvorum ? /^3\.7\./ : /^3\.4\./);
  }

  /** Runs `etcdutl hand-back` as an operator would, after moving the old directory aside. */
  handBack(...more: readonly string[]): string {
    const { dataDirectory } = this.member;
    const aside = `${dataDirectory}-${readdirSync(join(dataDirectory, "..")).length}`;
    renameSync(dataDirectory, aside);
    const main = join(repositoryRoot, "bin/etcdutl");
    const result = spawnSync(
      process.execPath,
      [main, "hand-back", "--data-dir", aside, "--output-dir", dataDirectory, ...more],
      { encoding: "utf8" },
    );
    assert.equal(result.status, 0, result.stderr);
    assert.equal(result.stdout, "");
    return result.stderr;
  }
}
