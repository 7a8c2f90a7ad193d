import { checkArgument, checkOptions, type Schema } from "@kvorum/base/options";
import { checkedJsonCodec } from "../codecs.ts";
import type { Key } from "../keys.ts";
import { MAX_UPDATE_ATTEMPTS } from "../limits.ts";
import { type CallOptions, callOptions } from "../options.ts";
import { callSchema, compoundSchema } from "../schemas.ts";
import type { Store } from "../store.ts";
import { type ReceiptOptions, receiptRules, withReceipt } from "./receipts.ts";
import { checkRecipe } from "./schemas.ts";

const counterSchema: Schema = {
  options: receiptRules,
  mistakes: [[["initial", "start", "initialValue"], "a counter starts at 0"]],
};

/**
 * A number that many processes can add to. No addition is lost or applied twice. If a member fails
 * during `add()` and the counter has changed, the client cannot determine who changed it, so the call
 * rejects with the outcome `"may have happened"`. Retrying it may add the amount twice. Set
 * `receiptPrefix` to avoid that.
 */
export class Counter {
  readonly #store: Store<number>;
  readonly #key: Key;
  readonly #receiptPrefix: string | null;

  /** Creates a counter that is stored as a JSON number under the key `name`. */
  constructor(store: Store<unknown>, name: Key, options?: ReceiptOptions) {
    checkRecipe("Counter", store, name, options, counterSchema);
    this.#store = store.retrying().values(checkedJsonCodec<number>("a number", Number.isFinite));
    this.#key = name;
    this.#receiptPrefix = options?.receiptPrefix ?? null;
  }

  /** Returns the current value, which is 0 before the first addition. */
  async value(options: CallOptions = {}): Promise<number> {
    checkOptions("Counter.value()", options, callSchema);
    return (await this.#store.get(this.#key, callOptions(options))) ?? 0;
  }

  /** Adds `amount` (default 1), which may be negative, and returns the new value. */
  async add(amount = 1, options: CallOptions = {}): Promise<number> {
    const call = "Counter.add()";
    checkArgument(call, "amount", amount, {
      expected: "a finite number",
      accepts: Number.isFinite,
    });
    checkOptions(call, options, compoundSchema);
    const prefix = this.#receiptPrefix;
    if (prefix !== null) return await this.#addOnce(amount, prefix, callOptions(options));
    return (await this.#store.update(
      this.#key,
      (now) => (now ?? 0) + amount,
      callOptions(options),
    ))!;
  }

  #addOnce(amount: number, prefix: string, call: CallOptions): Promise<number> {
    const key = this.#key;
    return withReceipt(this.#store, prefix, call, async (putOnce) => {
      for (let attempt = 0; attempt < MAX_UPDATE_ATTEMPTS; attempt++) {
        const entry = await this.#store.entry(key, call);
        const put = { put: key, value: (entry?.value ?? 0) + amount, lease: entry?.lease ?? 0n };
        const unchanged = { key, revision: entry?.revision ?? 0 };
        if ((await putOnce(put, [unchanged])) !== null) return put.value;
      }
      throw new Error(`Counter.add(): failed after ${MAX_UPDATE_ATTEMPTS} conflicts`);
    });
  }
}
