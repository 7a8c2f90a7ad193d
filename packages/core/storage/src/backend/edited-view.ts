/**
 * A store view with an overlay of changes. Offline tools use it to load the state and to write
 * modified copies. The underlying store is never written: the changes exist only in this object's
 * memory.
 */

import type { AppliedMarker, BackendView, ScanRange, Visit } from "./backend-port.ts";
import { Batch } from "./batch.ts";
import { type BucketName, revisionKey } from "./buckets.ts";
import { mergeScan } from "./merge.ts";

/**
 * A view with in-memory changes. It implements all backend methods that the `store` package
 * requires.
 */
export class EditedView {
  readonly sizeBytes: number;
  readonly #below: BackendView;
  readonly #changes = new Batch();

  /** @param options.sizeBytes - the size to report for the store. Used only for quotas. */
  constructor(below: BackendView, options: { sizeBytes: number }) {
    this.#below = below;
    this.sizeBytes = options.sizeBytes;
  }

  get appliedIndex(): number {
    return this.#changes.hasMarker ? this.#changes.appliedIndex : this.#below.appliedIndex;
  }

  get sizeInUseBytes(): number {
    return this.sizeBytes;
  }

  get pendingOperations(): number {
    return this.#changes.operations;
  }

  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined {
    const changed = this.#changes.get(bucket, key);
    if (changed === undefined) return this.#below.get(bucket, key);
    return changed ?? undefined;
  }

  getRevision(main: number, sub: number): Uint8Array | undefined {
    const put = this.get("key", revisionKey({ main, sub, tombstone: false }));
    return put ?? this.get("key", revisionKey({ main, sub, tombstone: true }));
  }

  put(bucket: BucketName, key: Uint8Array, value: Uint8Array): void {
    this.#changes.put(bucket, key, value);
  }

  putRevision(main: number, sub: number, tombstone: boolean, value: Uint8Array): void {
    this.#changes.putRevision(main, sub, tombstone, value);
  }

  delete(bucket: BucketName, key: Uint8Array): void {
    this.#changes.delete(bucket, key);
  }

  setApplied(marker: AppliedMarker): void {
    this.#changes.setApplied(marker);
    for (const [key, value] of this.#changes.markerRecords()) this.put("meta", key, value);
  }

  scan(bucket: BucketName, range: ScanRange, visit: Visit): void {
    const changes = this.#changes;
    const isAsBelow =
      changes.changes(bucket).size === 0 && (bucket !== "key" || changes.revisions.count === 0);
    if (isAsBelow) this.#below.scan(bucket, range, visit);
    else {
      const base = (visitBelow: Visit): void => this.#below.scan(bucket, range, visitBelow);
      mergeScan({ bucket, range, batches: [changes], base }, visit);
    }
  }

  /** No-op: changes are never persisted. */
  commit(): void {}

  holdCommits(): void {}

  releaseCommits(): void {}

  /** No-op: there is no space to reclaim. */
  defragment(): void {}

  close(): void {
    this.#below.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
