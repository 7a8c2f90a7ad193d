/**
 * Sends the replicated requests that the history of the keys does not contain: v2 writes, alarms,
 * member updates, long leases without keys, and the auth requests that `AuthOperator` does not need.
 * `ReplicatedStates` checks that the members agree on their results and effects.
 */

import { latin1ToBytes, type SeededRandom } from "@kvorum/base";
import { authpb, etcdserverpb as pb } from "@kvorum/proto";
import { type KeyspaceRequest, USER_ROOT } from "@kvorum/store";
import type { SimulatedCluster, SimulatedMember } from "../cluster/cluster.ts";
import type { Administrator } from "./administrator.ts";
import { AuthOperator } from "./auth-operator.ts";

/** No member has this ID, so the alarms of this class can be distinguished from real ones. */
const ALARM_MEMBER = 1n;
/** How often those alarms and NOSPACE are disarmed. A late request can raise one at any time. */
const DISARM_INTERVAL_MS = 100;
/** The first ID of the long leases. The workloads' IDs are at least 2^32. */
const FIRST_LEASE = 1000;
/** More leases than the initial size of a member's tables. */
const BURST_LEASES = 70;
const LARGE_VALUE = "v".repeat(2100);
const ROLE = "temporary";

export interface SideRequestsOptions {
  readonly cluster: SimulatedCluster;
  readonly administrator: Administrator;
  readonly random: SeededRandom;
}

export class SideRequests {
  succeededCount = 0;
  readonly #options: SideRequestsOptions;
  #isStopped = false;
  #nextBurstLease = 2 * FIRST_LEASE;

  constructor(options: SideRequestsOptions) {
    this.#options = options;
  }

  start(meanDelayMs: number): void {
    this.#sendLater(meanDelayMs);
    this.#disarmLater();
  }

  /** Stops the requests, except those that disarm an alarm. */
  stop(): void {
    this.#isStopped = true;
  }

  #sendLater(meanDelayMs: number): void {
    const { cluster, random } = this.#options;
    cluster.scheduler.after(1 + random.below(2 * meanDelayMs), () => {
      if (this.#isStopped) return;
      this.#sendLater(meanDelayMs);
      const members = cluster.serving();
      if (members.length === 0) return;
      const roll = random.below(20);
      if (roll < 9) this.#writeV2(random.pick(members));
      else if (roll < 13) this.#useLease();
      else if (roll < 18) this.#useAuth();
      else if (roll < 19) this.#useAlarm();
      else this.#updateMember(random.pick(members));
    });
  }

  /** Writes an entry that is larger than any ring buffer of `makeSearchPlan`, and leaves a gap in it. */
  writeLarge(member: SimulatedMember): void {
    this.#proposeV2(member, { method: "PUT", path: `${USER_ROOT}/large`, value: LARGE_VALUE });
  }

  #writeV2(member: SimulatedMember): void {
    const { random } = this.#options;
    const { process } = member.life!;
    const directory = `${USER_ROOT}/${random.below(2)}`;
    const path = `${directory}/${random.below(3)}`;
    const value = String(random.below(3));
    const expiresMs = Math.floor(process.wallMs()) + random.below(2000);
    const expiration = random.chance(1, 3) ? BigInt(expiresMs) * 1_000_000n : 0n;
    const request = random.pick<KeyspaceRequest>([
      { method: "PUT", path, value, expiration },
      { method: "PUT", path, value, expiration, previousExists: random.chance(1, 2) },
      { method: "PUT", path, value, expiration, previousValue: String(random.below(3)) },
      { method: "PUT", path, expiration, previousExists: true, isRefresh: true },
      { method: "PUT", path: directory, expiration, isDirectory: true },
      { method: "POST", path: directory, value, expiration },
      { method: "DELETE", path, previousValue: random.pick(["", value]) },
      { method: "DELETE", path: directory, isDirectory: true, isRecursive: random.chance(1, 2) },
    ]);
    this.#proposeV2(member, request);
  }

  /** The v2 API has no gRPC service, so this calls the member as its HTTP handler would. */
  #proposeV2({ life, member }: SimulatedMember, request: KeyspaceRequest): void {
    life?.process.deliver(() =>
      member?.replica.keyspace.propose(request, (...[error]) => {
        if (error === null) this.succeededCount++;
      }),
    );
  }

  /** Only a lease of at least ten seconds gets checkpoints. */
  #useLease(): void {
    const { random } = this.#options;
    if (random.chance(1, 60)) this.#grantMany();
    const ID = BigInt(FIRST_LEASE + random.below(4));
    const grant = pb.encodeLeaseGrantRequest({ ID, TTL: 10 + random.below(3) });
    this.#sendOneOf("Lease", [
      ["LeaseGrant", grant],
      ["LeaseGrant", grant],
      ["LeaseRevoke", pb.encodeLeaseRevokeRequest({ ID })],
      ["LeaseLeases", pb.encodeLeaseLeasesRequest({})],
    ]);
  }

  #grantMany(): void {
    for (let count = 0; count < BURST_LEASES; count++) {
      const request = { ID: BigInt(this.#nextBurstLease++), TTL: 1 + (count % 3) };
      this.#send("Lease/LeaseGrant", pb.encodeLeaseGrantRequest(request));
    }
  }

  #useAuth(): void {
    const user = AuthOperator.userOf(0);
    const range = { key: latin1ToBytes("hot/"), rangeEnd: latin1ToBytes("hot0") };
    const perm = { permType: authpb.PermissionType.READWRITE, ...range };
    this.#sendOneOf("Auth", [
      ["RoleAdd", pb.encodeAuthRoleAddRequest({ name: ROLE })],
      ["RoleGrantPermission", pb.encodeAuthRoleGrantPermissionRequest({ name: ROLE, perm })],
      ["UserGrantRole", pb.encodeAuthUserGrantRoleRequest({ user, role: ROLE })],
      ["RoleRevokePermission", pb.encodeAuthRoleRevokePermissionRequest({ role: ROLE, ...range })],
      ["RoleDelete", pb.encodeAuthRoleDeleteRequest({ role: ROLE })],
      ["RoleGet", pb.encodeAuthRoleGetRequest({ role: ROLE })],
      ["RoleList", pb.encodeAuthRoleListRequest({})],
      ["UserGet", pb.encodeAuthUserGetRequest({ name: user })],
      ["UserList", pb.encodeAuthUserListRequest({})],
      ["AuthStatus", pb.encodeAuthStatusRequest({})],
    ]);
  }

  #useAlarm(): void {
    const { random } = this.#options;
    const action = random.pick([pb.AlarmAction.GET, pb.AlarmAction.ACTIVATE]);
    const alarm = random.pick([pb.AlarmType.NOSPACE, pb.AlarmType.CORRUPT]);
    this.#send(
      "Maintenance/Alarm",
      pb.encodeAlarmRequest({ action, memberID: ALARM_MEMBER, alarm }),
    );
  }

  #disarmLater(): void {
    const { cluster } = this.#options;
    cluster.scheduler.after(DISARM_INTERVAL_MS, () => {
      this.#disarmLater();
      for (const raised of cluster.leader()?.member?.store.alarms.list(pb.AlarmType.NONE) ?? []) {
        // A member's own NOSPACE returns if it is still over its quota. Its CORRUPT is a violation.
        if (raised.memberID !== ALARM_MEMBER && raised.alarm !== pb.AlarmType.NOSPACE) continue;
        const request = { action: pb.AlarmAction.DEACTIVATE, ...raised };
        this.#send("Maintenance/Alarm", pb.encodeAlarmRequest(request));
      }
    });
  }

  /** Adds or removes a second peer URL, which no host has. */
  #updateMember({ id, host }: SimulatedMember): void {
    const peerURLs = this.#options.random.chance(1, 2) ? [host.url] : [host.url, `${host.url}1`];
    this.#send("Cluster/MemberUpdate", pb.encodeMemberUpdateRequest({ ID: id, peerURLs }));
  }

  #sendOneOf(service: string, calls: readonly (readonly [string, Uint8Array])[]): void {
    const [method, request] = this.#options.random.pick(calls);
    this.#send(`${service}/${method}`, request);
  }

  #send(method: string, request: Uint8Array): void {
    this.#options.administrator.call(`/etcdserverpb.${method}`, request, (response) => {
      if (response !== null) this.succeededCount++;
    });
  }
}
