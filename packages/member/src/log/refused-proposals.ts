/**
 * What a leader tells a follower whose proposals it has no room for. Without it their clients would wait
 * for the whole request timeout, and not know that nothing has happened. docs/spec/peer-protocol.md 5.
 *
 * It is a MsgAppResp that rejects, with the ids of the requests as its context: eight bytes each, big
 * endian. Leaders send no MsgAppResp otherwise, and whoever does not know this one ignores it: raft has no
 * use for such an answer where it does not lead, and drops those of a term that is over.
 */

import { DecodeError, raftpb, v2pb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { EntryParser } from "@kvorum/store";

const ID_BYTES = 8;
const NO_IDS: readonly bigint[] = [];

/** The answer of a leader; null where nobody waits for the entries by an id. */
export function refusalOf(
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

/** The ids of requests that certainly did not happen; none where the message is something else. */
export function refusedIds({ type, reject, context }: raftpb.Message): readonly bigint[] {
  if (type !== MessageType.MsgAppResp || !reject || context === null) return NO_IDS;
  const view = new DataView(context.buffer, context.byteOffset, context.byteLength);
  const count = Math.floor(context.length / ID_BYTES);
  return Array.from({ length: count }, (_, i) => view.getBigUint64(i * ID_BYTES));
}
