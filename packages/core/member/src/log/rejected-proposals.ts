/**
 * Encodes and decodes the message that an overloaded leader sends to reject a follower's proposals.
 * Without this message, clients would wait for the full request timeout and not learn that their
 * requests had no effect. docs/spec/peer-protocol.md 5.
 *
 * The message is a MsgAppResp with `reject` set. Its context holds the request IDs, eight bytes
 * each, big-endian. Leaders send no other MsgAppResp. Members without this extension ignore the
 * message, because raft ignores a MsgAppResp on a non-leader and drops messages from an earlier
 * term.
 */

import { DecodeError, raftpb, v2pb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { EntryParser } from "@kvorum/store";

const ID_BYTES = 8;
const NO_IDS: readonly bigint[] = [];

/** Builds the leader's rejection of `proposal`. Returns null if no entry has a request ID. */
export function rejectionOf(
  proposal: raftpb.Message,
  leader: { readonly id: bigint; readonly term: number },
): raftpb.Message | null {
  const ids: bigint[] = [];
  const parser = new EntryParser();
  for (const { Type, Data } of proposal.entries) {
    if (Type !== raftpb.EntryType.EntryNormal || Data === null) continue;
    try {
      parser.parse(Data);
      const id = parser.isV2 ? v2pb.decodeRequest(Data).ID : parser.requestId;
      if (id !== 0n) ids.push(id);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
    }
  }
  if (ids.length === 0) return null;
  const context = new Uint8Array(ids.length * ID_BYTES);
  const view = new DataView(context.buffer);
  for (const [i, id] of ids.entries()) view.setBigUint64(i * ID_BYTES, id);
  return {
    ...raftpb.createMessage(),
    type: MessageType.MsgAppResp,
    to: proposal.from,
    from: leader.id,
    term: leader.term,
    reject: true,
    context,
  };
}

/**
 * Returns the IDs of the requests that the leader rejected, which had no effect. Returns an empty
 * array if the message is not such a rejection.
 */
export function rejectedIds({ type, reject, context }: raftpb.Message): readonly bigint[] {
  if (type !== MessageType.MsgAppResp || !reject || context === null) return NO_IDS;
  const view = new DataView(context.buffer, context.byteOffset, context.byteLength);
  const count = Math.floor(context.length / ID_BYTES);
  return Array.from({ length: count }, (_, i) => view.getBigUint64(i * ID_BYTES));
}
