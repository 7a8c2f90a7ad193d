/**
 * Checks the cluster version in a cluster whose members run different versions. The check runs the
 * first time that each version entry is applied. The cluster version must never exceed the version
 * of any running member. It may decrease only to the target of an enabled downgrade. See
 * docs/spec/apply.md 7.
 */

import type { Store } from "@kvorum/store";
import type { SimulatedCluster, SimulatedMember } from "../cluster/cluster.ts";
import { followEntries } from "./applied-entries.ts";

export class ClusterVersions {
  readonly #cluster: SimulatedCluster;
  readonly #violation: (text: string) => void;
  /** Index of the last entry that was checked. */
  #checkedIndex = 0;
  /**
   * Target of the most recently enabled downgrade. It stays valid until the cluster version
   * changes, because the downgrade can be canceled after the leader has decided to lower the
   * version but before that entry is applied.
   */
  #target: string | null = null;
  changes = 0;

  constructor(cluster: SimulatedCluster, violation: (text: string) => void) {
    this.#cluster = cluster;
    this.#violation = violation;
  }

  /** Checks each version change that `store` applies from now on. */
  follow({ name }: SimulatedMember, store: Store): void {
    const { members } = store;
    followEntries(store, {
      before: () => ({ before: members.clusterVersion, target: members.downgradeTarget }),
      applied: (entry, _outcome, { before, target }) => {
        if (entry.index <= this.#checkedIndex) return;
        this.#checkedIndex = entry.index;
        if (members.downgradeTarget !== null && members.downgradeTarget !== target) {
          this.#target = members.downgradeTarget;
        }
        const version = members.clusterVersion;
        if (version !== null && version !== before) this.#judge(name, store, { before, version });
      },
    });
  }

  /**
   * Checks that no member serves clients while the cluster version is higher than the version that
   * the member runs.
   */
  checkServing(): void {
    for (const { name, life, member } of this.#cluster.members) {
      const version = member?.store.members.clusterVersion ?? null;
      if (version === null || !life!.isServing) continue;
      const release = life!.options.settings.serverVersion;
      if (minorOf(release) < minorOf(version)) {
        this.#violation(`${name} serves with ${release}, and knows the cluster version ${version}`);
      }
    }
  }

  #judge(
    name: string,
    { members }: Store,
    { before, version }: { readonly before: string | null; readonly version: string },
  ): void {
    this.changes++;
    if (before !== null && minorOf(version) < minorOf(before)) {
      if (this.#target !== version) {
        this.#violation(
          `the cluster version went from ${before} to ${version} on ${name}, the last downgrade led to ${this.#target}`,
        );
      }
    }
    if (members.downgradeTarget === null) this.#target = null;
    for (const { id, name: other, life } of this.#cluster.members) {
      if (life === null || members.isRemoved(id)) continue;
      const release = life.options.settings.serverVersion;
      if (minorOf(release) < minorOf(version)) {
        this.#violation(`the cluster version became ${version} while ${other} runs ${release}`);
      }
    }
  }
}

/** Returns the minor version. All versions are assumed to have the same major version. */
export function minorOf(version: string): number {
  return Number(version.split(".")[1]);
}
