/** Cluster membership. */

import { aliased, must, type Schema } from "@kvorum/base/options";
import type { etcdserverpb as pb } from "@kvorum/proto";
import { type Client, cluster } from "@kvorum/transport";
import { type AdminCall, adminCall } from "./admin-call.ts";
import { jsonSafe } from "./json-safe.ts";
import type { CallOptions } from "./options.ts";
import { callRules } from "./schemas.ts";

/** A member of the cluster. */
export interface MemberInfo {
  /** The member ID. In JSON it is a hexadecimal string. */
  readonly id: bigint;
  /** The member's `--name`. It is empty until the member has started. */
  readonly name: string;
  /** The URLs that other members connect to. */
  readonly peerUrls: readonly string[];
  /** The URLs that clients connect to. They are empty until the member has started. */
  readonly clientUrls: readonly string[];
  /** True if the member replicates the log but does not vote. */
  readonly isLearner: boolean;
}

const addSchema: Schema = {
  options: { ...callRules, isLearner: aliased(must.boolean, "learner", "asLearner", "voter") },
};

/** Lists and changes the members of the cluster; see `Etcd.cluster`. */
export class Cluster {
  readonly #call: AdminCall;

  /** @internal */
  constructor(client: Client) {
    this.#call = adminCall(client, "cluster");
  }

  /** Returns all members, including learners and members that have not started yet. */
  async members(options: CallOptions = {}): Promise<readonly MemberInfo[]> {
    const request = { linearizable: true };
    return (await this.#call("members", cluster.memberList, request, options)).members.map(
      memberInfo,
    );
  }

  /**
   * Adds a member to the cluster. Start the new member after this call. If `isLearner` is set, the
   * member does not vote until it is promoted.
   */
  async add(
    peerUrls: readonly string[],
    options: CallOptions & { readonly isLearner?: boolean } = {},
  ): Promise<MemberInfo> {
    const request = { peerURLs: peerUrls, isLearner: options.isLearner ?? false };
    return memberInfo(
      (await this.#call("add", cluster.memberAdd, request, options, addSchema)).member!,
    );
  }

  /** Removes a member from the cluster. */
  async remove(id: bigint, options: CallOptions = {}): Promise<void> {
    await this.#call("remove", cluster.memberRemove, { ID: id }, options);
  }

  /** Replaces the peer URLs of a member. */
  async update(id: bigint, peerUrls: readonly string[], options: CallOptions = {}): Promise<void> {
    await this.#call("update", cluster.memberUpdate, { ID: id, peerURLs: peerUrls }, options);
  }

  /**
   * Promotes a learner to a voting member. Rejects with `LearnerNotReady` if the learner has not
   * caught up with the leader yet.
   */
  async promote(id: bigint, options: CallOptions = {}): Promise<void> {
    await this.#call("promote", cluster.memberPromote, { ID: id }, options);
  }
}

function memberInfo(member: pb.Member): MemberInfo {
  return jsonSafe({
    id: member.ID,
    name: member.name,
    peerUrls: member.peerURLs,
    clientUrls: member.clientURLs,
    isLearner: member.isLearner,
  });
}
