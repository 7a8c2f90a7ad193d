import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_WAITING_LOCKS } from "../bounds.ts";
import { Caller } from "../callers/caller.ts";
import type { CallerRule } from "../policy/policy.ts";
import { CAMPAIGN, LOCK, OBSERVE, WATCH } from "./call-demand.ts";
import type { Enforcement } from "./enforcement.ts";
import { WatchAccount } from "./watch-account.ts";

test("waiting locks and watches are bounded separately", () => {
  const caller = new Caller("user", "ann");
  caller.rule = { "max-watches": 1 } as CallerRule;
  const account = (method: string) =>
    new WatchAccount({ isEnforcing: true } as Enforcement, { isOpen: true, method });
  const locks = account(LOCK);
  for (let i = 0; i < MAX_WAITING_LOCKS; i++) assert.equal(locks.add(caller), null);
  assert.match(account(CAMPAIGN).add(caller)!.text, /already waits for 10000 locks/);
  assert.equal(account(WATCH).add(caller), null);
  locks.remove(caller, 1);
  assert.match(account(OBSERVE).add(caller)!.text, /max-watches for user "ann" is 1/);
  assert.equal(account(CAMPAIGN).add(caller), null);
});
