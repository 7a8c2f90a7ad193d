import assert from "node:assert/strict";
import { test } from "node:test";
import { AssertionError, SeededRandom } from "@kvorum/base";
import { ConfChangeType, createEntry, createMessage, EntryType, MessageType } from "../messages.ts";
import { EMPTY_CONFIGURATION, renderConfiguration, toConfState } from "../tracker/configuration.ts";
import { isWellFormed } from "../well-formed.ts";
import { applyChange, ConfChangeError, type Membership, restoreMembership } from "./changer.ts";
import { decodeConfChange, encodeConfChange } from "./conf-change.ts";

const fresh = { lastIndex: 10, maxInflightMessages: 4, maxInflightBytes: 0 };
const none: Membership = { configuration: EMPTY_CONFIGURATION, members: [] };

test("random changes keep the invariants, and each result can be restored from its ConfState", () => {
  const seed = 11;
  const random = new SeededRandom(seed);
  const types = Object.values(ConfChangeType);
  let appliedCount = 0;
  for (let round = 0; round < 100; round++) {
    let membership = none;
    for (let step = 0; step < 40; step++) {
      const change = { type: random.pick(types), nodeId: BigInt(random.below(7)) };
      const before = renderConfiguration(membership.configuration);
      const flags = membership.members.map(({ isLearner }) => isLearner);
      try {
        const next = applyChange(membership, change, fresh);
        // Applying a change must not mutate the old membership.
        assert.equal(renderConfiguration(membership.configuration), before);
        assert.deepEqual(
          membership.members.map(({ isLearner }) => isLearner),
          flags,
        );
        membership = next;
        appliedCount++;
      } catch (error) {
        if (!(error instanceof ConfChangeError)) throw error;
        assert.equal(renderConfiguration(membership.configuration), before);
      }
      const state = toConfState(membership.configuration);
      const restored = restoreMembership(state, fresh);
      assert.deepEqual(toConfState(restored.configuration), state, `seed ${seed}: ${before}`);
    }
  }
  assert.ok(appliedCount > 500, `only ${appliedCount} changes were possible`);
});

test("restoreMembership() rejects a ConfState that no sequence of changes can produce", () => {
  const state = toConfState(EMPTY_CONFIGURATION);
  for (const wrong of [
    { ...state, voters: [1n], learners: [1n] },
    { ...state, voters: [1n, 1n] },
    { ...state, voters: [1n], learnersNext: [2n] },
    { ...state, voters: [1n], autoLeave: true },
    { ...state, voters: [], votersOutgoing: [1n] },
    { ...state, learners: [1n] },
    { ...state, voters: [0n] },
    { ...state, voters: [1n], votersOutgoing: [1n] },
  ]) {
    assert.throws(() => restoreMembership(wrong, fresh), AssertionError);
  }
});

test("restoreMembership() accepts lists in any order", () => {
  const state = { ...toConfState(EMPTY_CONFIGURATION), voters: [3n, 1n], learners: [9n, 2n] };
  const { configuration } = restoreMembership(state, fresh);
  assert.equal(renderConfiguration(configuration), "voters=(1 3) learners=(2 9)");
});

test("a change of an unknown type is rejected", () => {
  assert.throws(() => applyChange(none, { type: 9, nodeId: 1n }, fresh), /unexpected conf type 9/);
});

test("a ConfChange round-trips through an entry", () => {
  const context = new Uint8Array([1, 2]);
  const single = { type: 3, nodeId: 0xffff_ffff_ffff_fff0n, context, id: 7n };
  assert.deepEqual(decodeConfChange(encodeConfChange(single)), single);
});

test("decoding an entry with corrupt data fails an assertion", () => {
  const entry = createEntry(EntryType.EntryConfChange, new Uint8Array([0xff]));
  assert.throws(() => decodeConfChange(entry), AssertionError);
});

test("a proposal that contains a ConfChangeV2 is malformed", () => {
  const proposal = createMessage(MessageType.MsgProp, 1n);
  proposal.entries = [createEntry(EntryType.EntryNormal, null)];
  assert.equal(isWellFormed(proposal), true);
  proposal.entries.push(createEntry(EntryType.EntryConfChangeV2, null));
  assert.equal(isWellFormed(proposal), false);
});
