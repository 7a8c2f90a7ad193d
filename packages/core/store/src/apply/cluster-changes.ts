/**
 * Applies log entries to the cluster's membership and version. These changes also advance the v2
 * store's index, because Go members keep the membership there. Used by apply and by log replay when
 * importing a Go member's data.
 */

import { membershippb, type RequestError, raftpb } from "@kvorum/proto";
import type { MembershipCommands } from "../interfaces.ts";
import type { Keyspace } from "../keyspace-v2/keyspace.ts";
import { applyKeyspaceRequest, type KeyspaceOutcome } from "../keyspace-v2/keyspace-request.ts";
import { RequestField } from "../log-entry/request-fields.ts";
import { memberIdText } from "../membership/member-json.ts";
import type { V2Command } from "./v2-request.ts";

export class ClusterChanges {
  readonly #members: MembershipCommands;
  readonly #keyspace: Keyspace;

  constructor({ members, keyspace }: { members: MembershipCommands; keyspace: Keyspace }) {
    this.#members = members;
    this.#keyspace = keyspace;
  }

  /** Validates and applies a conf change. Returns the error, or null on success. */
  changeConfiguration(change: raftpb.ConfChange): RequestError | null {
    const members = this.#members;
    const error = members.checkConfChange(change);
    if (error !== null) return error;
    const isKnown = members.get(change.nodeId) !== undefined;
    members.applyConfChange(change);
    const id = memberIdText(change.nodeId);
    if (change.type === raftpb.ConfChangeType.ConfChangeRemoveNode) {
      this.#keyspace.noteInternalChange("delete", `/0/members/${id}`);
      this.#keyspace.noteInternalChange("create", `/0/removed_members/${id}`);
    } else {
      const action = isKnown ? "update" : "create";
      this.#keyspace.noteInternalChange(action, `/0/members/${id}/raftAttributes`);
    }
    return null;
  }

  /**
   * Applies an InternalRaftRequest field that sets the cluster version, a member's attributes or
   * the downgrade info. Ignores other fields.
   */
  applySetter(field: number, body: Uint8Array): void {
    if (field === RequestField.CLUSTER_VERSION_SET) {
      this.#setClusterVersion(membershippb.decodeClusterVersionSetRequest(body).ver);
    } else if (field === RequestField.CLUSTER_MEMBER_ATTR_SET) {
      const request = membershippb.decodeClusterMemberAttrSetRequest(body);
      const { name, clientUrls } = request.memberAttributes ?? { name: "", clientUrls: [] };
      this.#setAttributes({ id: request.memberID, name, clientUrls });
    } else if (field === RequestField.DOWNGRADE_INFO_SET) {
      const { enabled, ver } = membershippb.decodeDowngradeInfoSetRequest(body);
      this.#members.setDowngrade({ isEnabled: enabled, targetVersion: ver });
    }
  }

  /**
   * Returns the reason why all members skip this cluster-related v2 Request, or null if the request
   * is not skipped.
   */
  faultOf(command: V2Command): string | null {
    if (command.kind === "badVersion") {
      return `${JSON.stringify(command.version)} is not a valid cluster version`;
    }
    if (command.kind === "badAttributes") return command.reason;
    if (command.kind !== "attributes") return null;
    const { memberId } = command;
    const isKnown = this.#members.get(memberId) !== undefined || this.#members.isRemoved(memberId);
    return isKnown ? null : `attributes of unknown member ${memberIdText(memberId)}`;
  }

  /** Applies a v2 Request at `entryIndex`. Returns null if it is not a v2 store request. */
  applyV2(command: V2Command, entryIndex: number): KeyspaceOutcome {
    if (command.kind === "badVersion") this.#keyspace.noteInternalChange("set", "/0/version");
    if (this.faultOf(command) !== null) return null;
    switch (command.kind) {
      case "version":
        this.#setClusterVersion(command.version);
        return null;
      case "attributes":
        this.#setAttributes({ id: command.memberId, ...command.value });
        return null;
      case "keyspace":
        this.#keyspace.settle(entryIndex);
        return applyKeyspaceRequest(this.#keyspace, command.request);
      default:
        return null;
    }
  }

  #setClusterVersion(version: string): void {
    this.#members.setClusterVersion(version);
    this.#keyspace.noteInternalChange("set", "/0/version");
  }

  #setAttributes(attributes: Parameters<MembershipCommands["setAttributes"]>[0]): void {
    this.#members.setAttributes(attributes);
    // Attributes of a removed member are ignored.
    if (this.#members.get(attributes.id) === undefined) return;
    const id = memberIdText(attributes.id);
    this.#keyspace.noteInternalChange("set", `/0/members/${id}/attributes`);
  }
}
