/**
 * Validates the structure of messages before the core processes them. Messages come from the
 * network, so malformed ones are rejected here before they can corrupt state.
 */

import {
  EntryType,
  type Message,
  MessageType,
  snapshotIndex,
  snapshotTerm,
  typeTable,
} from "./messages.ts";

export function isWellFormed(message: Message): boolean {
  if (
    !isCounter(message.term) ||
    !isCounter(message.logTerm) ||
    !isCounter(message.index) ||
    !isCounter(message.commit) ||
    !isCounter(message.rejectHint)
  ) {
    return false;
  }
  if (message.type > MessageType.MsgForgetLeader || message.type < 0) return false;
  if (needsTerm[message.type] && message.term === 0) return false;
  switch (message.type) {
    case MessageType.MsgApp:
      return areConsecutive(message);
    case MessageType.MsgSnap:
      return isSnapshotInRange(message);
    case MessageType.MsgProp:
      // No member could apply a ConfChangeV2.
      return (
        message.entries.length > 0 &&
        message.entries.every(({ Type }) => Type !== EntryType.EntryConfChangeV2)
      );
    case MessageType.MsgReadIndex:
      return message.entries.length === 1;
    default:
      return true;
  }
}

/**
 * Message types that always carry a term when they are sent between members. Without a term, they
 * would be mistaken for local messages.
 */
const needsTerm = typeTable([
  MessageType.MsgApp,
  MessageType.MsgAppResp,
  MessageType.MsgVote,
  MessageType.MsgVoteResp,
  MessageType.MsgSnap,
  MessageType.MsgHeartbeat,
  MessageType.MsgHeartbeatResp,
  MessageType.MsgTransferLeader,
  MessageType.MsgTimeoutNow,
  MessageType.MsgReadIndexResp,
  MessageType.MsgPreVote,
  MessageType.MsgPreVoteResp,
]);

/** Leaves headroom so that further increments stay exact. */
const MAX_COUNTER = 2 ** 52;

function isCounter(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0 && value <= MAX_COUNTER;
}

/** Whether the entries follow the previous index without gaps and their terms never decrease. */
function areConsecutive(message: Message): boolean {
  const { entries } = message;
  let index = message.index;
  let term = message.logTerm;
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i]!;
    if (entry.Index !== ++index || entry.Term < term || entry.Term > message.term) return false;
    term = entry.Term;
  }
  return true;
}

function isSnapshotInRange(message: Message): boolean {
  const { snapshot } = message;
  if (snapshot === null) return true;
  return isCounter(snapshotIndex(snapshot)) && isCounter(snapshotTerm(snapshot));
}
