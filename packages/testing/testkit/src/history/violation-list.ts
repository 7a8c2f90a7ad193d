/** Collects the violations that one checker finds, up to a maximum. */

import type { Operation } from "./history.ts";
import { operationText } from "./operation-text.ts";
import type { PromiseId, Violation, ViolationKind } from "./violation.ts";

export class ViolationList {
  readonly kept: Violation[] = [];
  /** Total number of violations, including those beyond the maximum. */
  count = 0;
  readonly #max: number;

  constructor(max: number) {
    this.#max = max;
  }

  /** Adds a violation, prefixing `text` with a description of the first operation. */
  report(
    promise: PromiseId,
    kind: ViolationKind,
    text: string,
    operations: readonly Operation[],
  ): void {
    const first = operations[0];
    this.add({
      promise,
      kind,
      text: first === undefined ? text : `${operationText(first)}: ${text}`,
      operations: operations.map(({ id }) => id),
      watches: [],
    });
  }

  add(violation: Violation): void {
    this.count++;
    if (this.kept.length < this.#max) this.kept.push(violation);
  }
}
