/**
 * Bounds the retained copies of hosts separately from all other keys, so that neither the copies of
 * a live host nor those of a failed one displace a live instance.
 */

import {
  type InstanceName,
  type ParsedKey,
  retainedInstanceKey,
  retainedNodeKey,
} from "../model/keys.ts";
import {
  RETAINED_EVICTION_SHARE,
  RETAINED_FOLDER_SHARE,
  RETAINED_TOTAL_SHARE,
} from "../model/limits.ts";
import { KeyBudget, type MemoryLimits, ownerOf } from "./key-budget.ts";

export interface FailedHost {
  readonly name: string;
  readonly instances: Iterable<InstanceName>;
}

export function isRetainedCopy({ kind }: ParsedKey): boolean {
  return kind === "retained" || kind === "retainedNode";
}

export class RetainedBudget extends KeyBudget {
  constructor(limits: MemoryLimits) {
    super({
      ...limits,
      totalBytes: RETAINED_TOTAL_SHARE * limits.totalBytes,
      folderBytes: RETAINED_FOLDER_SHARE * limits.folderBytes,
    });
  }

  /**
   * Returns the hosts to remove, so that the copies of new hosts will fit. A host is spared if all
   * of its scopes have enough space.
   *
   * @param hosts - in order of eviction. It is read only as far as necessary.
   */
  selectEvictions(hosts: Iterable<FailedHost>): string[] {
    const excess = this.excess(RETAINED_EVICTION_SHARE);
    const selected: string[] = [];
    if (excess.size === 0) return selected;
    for (const { name, instances } of hosts) {
      const charges = [
        this.#chargeOf(retainedNodeKey(name), { kind: "retainedNode", name }),
        ...Array.from(instances, ({ service, id }) =>
          this.#chargeOf(retainedInstanceKey({ service, id }), { kind: "retained", service, id }),
        ),
      ].flat();
      if (!charges.some(({ scope, bytes }) => bytes > 0 && excess.has(scope))) continue;
      selected.push(name);
      for (const { scope, bytes } of charges) {
        const leftBytes = (excess.get(scope) ?? 0) - bytes;
        if (leftBytes > 0) excess.set(scope, leftBytes);
        else excess.delete(scope);
      }
      if (excess.size === 0) break;
    }
    return selected;
  }

  #chargeOf(key: string, parsed: ParsedKey): { scope: string; bytes: number }[] {
    return ownerOf(parsed).scopes.map((scope) => ({ scope, bytes: this.bytesOf(key) }));
  }
}
