/** The state that all requests share: the current rules and the worker. */

import { RECORD_ROLES, recordsOf } from "@kvorum/feature-kit";
import { etcdserverpb as pb } from "@kvorum/proto";
import type { ExtensionHost } from "@kvorum/server/extension";
import { currentRules } from "../rule.ts";
import { RuleSet } from "./rule-set.ts";
import { ValidatorThread } from "./validator-thread.ts";

export class Enforcer {
  readonly host: ExtensionHost;
  readonly thread: ValidatorThread;
  /** The size of the requests that wait for the worker. */
  waitingBytes = 0;
  readonly #ruleSet: RuleSet;
  #authRevision = -1;

  constructor(host: ExtensionHost) {
    this.host = host;
    this.thread = new ValidatorThread(host.timers);
    this.#ruleSet = new RuleSet(host.clock);
  }

  /** Returns the rules that this member has applied. */
  current(): RuleSet {
    const { host } = this;
    const { authRevision } = host.replica;
    if (authRevision === this.#authRevision) return this.#ruleSet;
    this.#authRevision = authRevision;
    const role = host.replica.role(RECORD_ROLES.schemas);
    this.#ruleSet.rules = currentRules(recordsOf(role?.keyPermission));
    if (role === undefined) return this.#ruleSet;
    host.runSliced(this.#ruleSet.prepare()).catch((error: unknown) => {
      if (!host.stopping.aborted) host.reportFailure("compile the schemas", error);
    });
    return this.#ruleSet;
  }

  permits(user: string, access: "read" | "write", key: Uint8Array): boolean {
    const operation = access === "read" ? { requestRange: { key } } : { requestPut: { key } };
    const txn = pb.decodeTxnRequest(pb.encodeTxnRequest({ success: [operation] }));
    return this.host.replica.permits(user, txn);
  }
}
