import assert from "node:assert/strict";
import { test } from "node:test";
import { createLogger, renderConfChange } from "./logging.ts";
import { MemoryStorage } from "./memory-storage.ts";
import { createMessage, MessageType } from "./messages.ts";
import { RawNode } from "./raw-node.ts";

const id = 0x8e9e05c52164694dn;
const other = 0xf298f5af21bd2aa1n;

test("log lines format 64-bit member IDs in hexadecimal", () => {
  const message = createMessage(MessageType.MsgVote, id);
  message.from = other;
  message.term = 12;
  message.logTerm = 11;
  message.index = 10;
  const lines: string[] = [];
  const node = new RawNode({
    id,
    storage: new MemoryStorage(),
    draw: () => 0,
    electionTicks: 10,
    heartbeatTicks: 1,
    logger: createLogger((_, line) => lines.push(line)),
  });
  node.bootstrap([id, other].map((peer) => ({ id: peer, context: null })));
  assert.equal(
    lines.at(-1),
    "8e9e05c52164694d switched to configuration voters=(8e9e05c52164694d f298f5af21bd2aa1)",
  );
  node.step(message);
  node.step(message);
  assert.equal(
    lines.at(-1),
    "8e9e05c52164694d [logterm: 1, index: 2, vote: f298f5af21bd2aa1] cast MsgVote for " +
      "f298f5af21bd2aa1 [logterm: 11, index: 10] at term 12",
  );
  node.step({ ...message, type: MessageType.MsgHeartbeat });
  node.forgetLeader();
  assert.equal(lines.at(-1), "8e9e05c52164694d forgetting leader f298f5af21bd2aa1 at term 12");
});

test("renderConfChange() writes the id in decimal, and quotes the context", () => {
  assert.equal(
    renderConfChange({ id: 0n, type: 1, nodeId: 171n, context: new Uint8Array([0x7b, 0]) }),
    "transition:ConfChangeTransitionAuto " +
      'changes:{type:ConfChangeRemoveNode node_id:171} context:"{\\x00"',
  );
});
