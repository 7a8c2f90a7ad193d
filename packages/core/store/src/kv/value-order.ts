/**
 * Compares stored values with the operands of one transaction. Thousands of comparisons can cover the
 * same keys. Once they have read many bytes, each value is therefore read only once more, to find its
 * rank among all operands. Further comparisons of that key compare ranks.
 */

import { compareBytes, EMPTY_BYTES } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { RECORD_COST_BYTES } from "../mvcc/limits.ts";
import type { FoundRevision } from "./found-revision.ts";

type Compare = etcdserverpb.Compare;

export class ValueOrder {
  readonly #request: etcdserverpb.TxnRequest;
  #remainingBytes: number;
  #ranks: Ranks | null = null;

  /** @param directBytes - how much is read before values are ranked. */
  constructor(request: etcdserverpb.TxnRequest, directBytes: number) {
    this.#request = request;
    this.#remainingBytes = directBytes;
  }

  /** Like `compareBytes(found.value, compare.value)`. All calls must be for one revision. */
  compare(found: FoundRevision, compare: Compare): number {
    if (this.#remainingBytes < 0) {
      this.#ranks ??= new Ranks(this.#request, found.mvcc.index.rowsCount);
      return this.#ranks.compare(found, compare);
    }
    const { value } = found;
    this.#remainingBytes -= RECORD_COST_BYTES + value.length;
    return compareBytes(value, compare.value ?? EMPTY_BYTES);
  }
}

class Ranks {
  /** In ascending order. */
  readonly #operands: Uint8Array[];
  readonly #ofOperands: Map<Compare, number>;
  /** By key number; 0 if the key's value has not been read. */
  readonly #ofKeys: Int32Array;

  constructor(request: etcdserverpb.TxnRequest, rowsCount: number) {
    const comparisons = valueComparisons(request, []);
    const operandOf = ({ value }: Compare): Uint8Array => value ?? EMPTY_BYTES;
    this.#operands = comparisons.map(operandOf).sort((a, b) => compareBytes(a, b));
    this.#ofOperands = new Map(comparisons.map((one) => [one, this.#rank(operandOf(one))]));
    this.#ofKeys = new Int32Array(rowsCount);
  }

  compare(found: FoundRevision, compare: Compare): number {
    this.#ofKeys[found.id] ||= this.#rank(found.value);
    return this.#ofKeys[found.id]! - this.#ofOperands.get(compare)!;
  }

  /** Even if the value equals an operand, and odd if it is between two. */
  #rank(value: Uint8Array): number {
    const operands = this.#operands;
    let low = 0;
    for (let high = operands.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (compareBytes(operands[middle]!, value) < 0) low = middle + 1;
      else high = middle;
    }
    const isEqual = low < operands.length && compareBytes(operands[low]!, value) === 0;
    return 2 * low + (isEqual ? 2 : 1);
  }
}

function valueComparisons(request: etcdserverpb.TxnRequest, into: Compare[]): Compare[] {
  for (const one of request.compare) {
    if (one.target === etcdserverpb.CompareTarget.VALUE) into.push(one);
  }
  for (const { requestTxn } of [...request.success, ...request.failure]) {
    if (requestTxn !== null) valueComparisons(requestTxn, into);
  }
  return into;
}
