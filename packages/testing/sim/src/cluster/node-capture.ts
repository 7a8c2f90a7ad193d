/**
 * Returns a member's private Raft node for the per-step checks. `raftStatus()` calls the node's
 * `status` method, so that method is patched temporarily to capture the node.
 */

import { RawNode } from "@kvorum/raft";
import type { GrpcMember } from "@kvorum/server/member";

export function captureNode(member: GrpcMember): RawNode {
  const original = RawNode.prototype.status;
  const caught: { node: RawNode | null } = { node: null };
  RawNode.prototype.status = function status(this: RawNode) {
    caught.node = this;
    return original.call(this);
  };
  try {
    member.replica.raftStatus();
  } finally {
    RawNode.prototype.status = original;
  }
  return caught.node!;
}
