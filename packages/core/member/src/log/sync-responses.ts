/**
 * Collects the responses that wait for the next WAL sync. While a disk stalls, each append adds an
 * acknowledgement and a storage report. Only the newest of each is kept, so that they neither grow
 * without bound nor overflow the stream to the leader when the sync completes.
 */

import type { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";

/** Acknowledgements and storage reports alternate, so the last two responses include one of each. */
const COMPARED_RESPONSES = 2;

export function addSyncResponse(responses: raftpb.Message[], response: raftpb.Message): void {
  const first = Math.max(0, responses.length - COMPARED_RESPONSES);
  for (let i = responses.length - 1; i >= first; i--) {
    if (!supersedes(response, responses[i]!)) continue;
    responses[i] = response;
    return;
  }
  responses.push(response);
}

function supersedes(newer: raftpb.Message, older: raftpb.Message): boolean {
  const { type } = newer;
  if (type !== MessageType.MsgAppResp && type !== MessageType.MsgStorageAppendResp) return false;
  if (type !== older.type || newer.to !== older.to || newer.term !== older.term) return false;
  if (newer.reject !== older.reject || older.snapshot !== null) return false;
  return newer.reject ? newer.index === older.index : newer.index >= older.index;
}
