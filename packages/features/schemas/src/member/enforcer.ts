/** The state that all requests share: the current rules and the workers. */

import { bytesToUtf8 } from "@kvorum/base";
import { recordRolesOf } from "@kvorum/feature-kit";
import { etcdserverpb as pb } from "@kvorum/proto";
import type { ExtensionHost } from "@kvorum/server/extension";
import { currentRules, parseRule, type StoredRule } from "../rule.ts";
import { RuleSet } from "./rule-set.ts";
import { ValidatorPool } from "./validator-pool.ts";

export class Enforcer {
  readonly host: ExtensionHost;
  readonly pool: ValidatorPool;
  /** The size of the requests that wait for a worker. */
  waitingBytes = 0;
  readonly #ruleSet: RuleSet;
  /** By the key of its permission, so that a change of the auth store parses only the new records. */
  readonly #parsed = new WeakMap<Uint8Array, StoredRule | null>();
  #authRevision = -1;

  constructor(host: ExtensionHost) {
    this.host = host;
    this.pool = new ValidatorPool(host.timers);
    this.#ruleSet = new RuleSet(host.clock);
  }

  /** Returns the rules that this member has applied. */
  current(): RuleSet {
    const { host } = this;
    const { authRevision } = host.replica;
    if (authRevision === this.#authRevision) return this.#ruleSet;
    this.#authRevision = authRevision;
    const rules = recordRolesOf("schemas")
      .flatMap((name) => host.replica.role(name)?.keyPermission ?? [])
      .map(({ key }) => this.#parsed.getOrInsertComputed(key, () => parseRule(bytesToUtf8(key))));
    this.#ruleSet.replace(currentRules(rules));
    if (this.#ruleSet.isEmpty) return this.#ruleSet;
    host.runSliced(this.#ruleSet.prepare()).catch((error: unknown) => {
      if (!host.stopping.aborted) host.reportFailure("load the schema validator", error);
    });
    return this.#ruleSet;
  }

  permits(user: string, access: "read" | "write", key: Uint8Array): boolean {
    const operation = access === "read" ? { requestRange: { key } } : { requestPut: { key } };
    const txn = pb.decodeTxnRequest(pb.encodeTxnRequest({ success: [operation] }));
    return this.host.replica.permits(user, txn);
  }
}
