/** Records which keys were attached to each lease after each entry. */

import type { Lessor } from "@kvorum/store";

interface Attachment {
  readonly key: string;
  /** The key was attached after each entry from `firstIndex` to `lastIndex`, both inclusive. */
  readonly firstIndex: number;
  lastIndex: number;
}

export class LeaseAttachments {
  readonly #byLease = new Map<bigint, Attachment[]>();

  /** Call once for each entry, in log order, after it has been applied. */
  record(index: number, lessor: Pick<Lessor, "list" | "attachedKeys">): void {
    for (const lease of lessor.list()) {
      const attachments = this.#byLease.get(lease) ?? [];
      this.#byLease.set(lease, attachments);
      for (const key of lessor.attachedKeys(lease)) {
        const known = attachments.find((one) => one.key === key && one.lastIndex === index - 1);
        if (known === undefined) attachments.push({ key, firstIndex: index, lastIndex: index });
        else known.lastIndex = index;
      }
    }
  }

  /** Returns the keys that were attached after every entry from `from` to `to`, both inclusive. */
  throughout(lease: bigint, from: number, to: number): string[] {
    return (this.#byLease.get(lease) ?? [])
      .filter(({ firstIndex, lastIndex }) => firstIndex <= from && to <= lastIndex)
      .map(({ key }) => key);
  }

  /** Returns the keys that were attached at any time. */
  ever(lease: bigint): string[] {
    return (this.#byLease.get(lease) ?? []).map(({ key }) => key);
  }
}
