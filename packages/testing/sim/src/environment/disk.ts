/**
 * The disk of one member, which outlives the member's processes. It holds the store's commits and
 * the member's files. Files have a page cache, from which a power loss can drop individual sectors
 * (`SimulatedDisk` in the storage package).
 *
 * Each process accesses the disk through its own file system object, so a dead process cannot
 * write. Both blocking and asynchronous syncs take simulated time. There is a crash point before
 * and after every operation.
 */

import type { SeededRandom } from "@kvorum/base";
import { type FileStatus, type FileSystem, type OpenFile, StorageError } from "@kvorum/storage";
import {
  type DiskOperation,
  type InjectedFault,
  SimulatedDisk,
  type SimulatedFileSystem,
} from "@kvorum/storage/testing";
import { DiskDamage } from "./disk-corruption.ts";
import { type Process, SimulatedCrash } from "./process.ts";

export interface DiskSettings {
  /** Mean duration of a sync, in milliseconds of true time. */
  readonly meanSyncMs: number;
  /** One in this many syncs takes `slowSyncMs`. Zero disables slow syncs. */
  readonly slowSyncEvery: number;
  readonly slowSyncMs: number;
  /** Mean time from a store commit becoming visible until it is durable. */
  readonly meanCommitMs: number;
}

export const calmDisk: DiskSettings = {
  meanSyncMs: 0.5,
  slowSyncEvery: 0,
  slowSyncMs: 0,
  meanCommitMs: 2,
};

/** A pending fault. The next matching operation on a matching file fails. */
export interface ArmedFault {
  readonly operation: DiskOperation;
  /** A substring of the path, such as `.wal`. */
  readonly path: string;
  readonly fault: InjectedFault;
}

/** Returns whether to crash at a point, such as `before sync .wal`. */
export type CrashPoints = (point: string) => boolean;

/**
 * The kind of crash. `power` is a power loss, after which only a random part of the unsynced data
 * survives. `exit` is a process exit, which preserves the whole page cache.
 */
export type CrashKind = "power" | "exit";

export class MemberDisk {
  settings: DiskSettings = calmDisk;
  readonly files: SimulatedDisk;
  readonly armed: ArmedFault[] = [];
  /** The number of injected faults that have triggered. */
  faultsCount = 0;
  /** Whether the disk is full. If so, every write fails. */
  isFull = false;
  /** No sync that starts before this true time completes before it. */
  stalledUntilMs = 0;
  /** Whether a stall also delays the store's commits. */
  stallsStore = true;
  readonly damage = new DiskDamage();
  /** How often each crash point was reached. */
  readonly pointsPassed = new Map<string, number>();
  /** Returns true to crash the process at the given point. */
  crashAt: CrashPoints = () => false;
  /** Called when a crash point triggers, before the operation throws. */
  onCrashPoint: (point: string) => void = () => {};
  readonly random: SeededRandom;
  #process: Process | null = null;

  constructor(random: SeededRandom) {
    this.random = random;
    this.files = new SimulatedDisk({
      fault: (operation, path) => this.#fault(operation, path),
      defer: (settle, operation) => this.#defer(settle, operation),
    });
  }

  /** Returns the file system for a new process on this disk. */
  fileSystem(process: Process): FileSystem {
    this.#process = process;
    return new ProcessFileSystem(this, this.files.fileSystem(), process);
  }

  /** Applies the effects of a crash to the disk. The process must already be killed. */
  crash(kind: CrashKind): void {
    this.#process = null;
    this.armed.length = 0;
    this.stalledUntilMs = 0;
    if (kind === "exit") this.files.processExit();
    else {
      // Vary the surviving share of unsynced data, from none to all.
      const kept = this.random.pick([0, 10, 50, 90, 100]);
      this.files.powerLossAtRandom(this.random, { kept, of: 100 });
    }
  }

  get #stallMs(): number {
    return Math.max(0, this.stalledUntilMs - (this.#process?.nowMs ?? Number.POSITIVE_INFINITY));
  }

  syncMs(): number {
    const { meanSyncMs, slowSyncEvery, slowSyncMs } = this.settings;
    if (slowSyncEvery > 0 && this.random.below(slowSyncEvery) === 0) {
      return this.#stallMs + slowSyncMs * (0.5 + this.random.below(1000) / 1000);
    }
    return this.#stallMs + meanSyncMs * (0.5 + this.random.below(1000) / 1000);
  }

  commitMs(): number {
    const stallMs = this.stallsStore ? this.#stallMs : 0;
    return stallMs + this.settings.meanCommitMs * (0.2 + (1.6 * this.random.below(1000)) / 1000);
  }

  /** @internal Passes a crash point, at which `process` may crash. */
  point(process: Process, point: string): void {
    process.assertAlive();
    this.pointsPassed.set(point, (this.pointsPassed.get(point) ?? 0) + 1);
    if (!this.crashAt(point)) return;
    this.onCrashPoint(point);
    if (!process.isAlive) throw new SimulatedCrash();
  }

  #fault(operation: DiskOperation, path: string): InjectedFault | null {
    if (this.isFull && needsSpace.has(operation)) {
      this.faultsCount++;
      return { systemCode: "ENOSPC" };
    }
    for (let i = 0; i < this.armed.length; i++) {
      const armed = this.armed[i]!;
      if (armed.operation !== operation || !path.includes(armed.path)) continue;
      this.armed.splice(i, 1);
      this.faultsCount++;
      return armed.fault;
    }
    return null;
  }

  #defer(settle: () => void, operation: "write" | "sync"): void {
    const process = this.#process;
    if (process === null) return;
    const delayMs = operation === "sync" ? this.syncMs() : 0.05;
    process.complete(delayMs, () => {
      if (operation === "sync") this.point(process, "before asynchronous sync");
      settle();
    });
  }
}

const needsSpace: ReadonlySet<DiskOperation> = new Set(["create", "makeDirectory", "write"]);

/** Returns the kind of a file, for use in crash point names. */
function kindOf(path: string): string {
  const name = path.slice(path.lastIndexOf("/") + 1);
  if (name.startsWith("tmp-")) return name.slice(0, name.lastIndexOf("-"));
  const dot = name.lastIndexOf(".");
  return dot < 0 ? name : name.slice(dot);
}

/**
 * The file system through which one process accesses its disk. It also exposes the current time as
 * seen by that process.
 */
export class ProcessFileSystem implements FileSystem {
  readonly #disk: MemberDisk;
  readonly #files: SimulatedFileSystem;
  readonly #process: Process;

  constructor(disk: MemberDisk, files: SimulatedFileSystem, process: Process) {
    this.#disk = disk;
    this.#files = files;
    this.#process = process;
  }

  get rules(): FileSystem["rules"] {
    return this.#files.rules;
  }

  /** True time as the process sees it, in milliseconds. */
  nowMs(): number {
    return this.#process.nowMs;
  }

  open(path: string, mode: "read" | "write" | "create"): OpenFile {
    this.#process.assertAlive();
    if (mode === "create") this.#point(`before create ${kindOf(path)}`);
    const file = this.#files.open(path, mode);
    return new ProcessFile(this.#disk, file, this.#process);
  }

  list(directory: string): readonly string[] {
    this.#process.assertAlive();
    return this.#files.list(directory);
  }

  status(path: string): FileStatus | null {
    this.#process.assertAlive();
    return this.#files.status(path);
  }

  makeDirectory(path: string): void {
    this.#process.assertAlive();
    this.#files.makeDirectory(path);
  }

  rename(paths: { from: string; to: string }): void {
    const kind = kindOf(paths.to);
    this.#point(`before rename ${kind}`);
    this.#files.rename(paths);
    this.#disk.damage.renamed(paths.from, paths.to);
    this.#point(`after rename ${kind}`);
  }

  remove(path: string): void {
    this.#point(`before remove ${kindOf(path)}`);
    this.#files.remove(path);
    this.#disk.damage.removed(path);
  }

  removeTree(path: string): void {
    this.#point("before remove tree");
    this.#files.removeTree(path);
  }

  syncDirectory(path: string): void {
    const kind = kindOf(path);
    this.#point(`before sync directory ${kind}`);
    this.#process.spend(this.#disk.syncMs());
    this.#files.syncDirectory(path);
    this.#point(`after sync directory ${kind}`);
  }

  syncDirectoryAsync(path: string, callback: (error: Error | null) => void): void {
    this.#point(`before sync directory ${kindOf(path)}`);
    this.#files.syncDirectoryAsync(path, callback);
  }

  #point(point: string): void {
    this.#disk.point(this.#process, point);
  }
}

export class ProcessFile implements OpenFile {
  readonly #disk: MemberDisk;
  readonly #file: OpenFile;
  readonly #process: Process;

  constructor(disk: MemberDisk, file: OpenFile, process: Process) {
    this.#disk = disk;
    this.#file = file;
    this.#process = process;
  }

  get path(): string {
    return this.#file.path;
  }

  renamedTo(path: string): void {
    this.#file.renamedTo(path);
  }

  sizeBytes(): number {
    this.#process.assertAlive();
    return this.#file.sizeBytes();
  }

  read(offset: number, length: number): Uint8Array {
    this.#process.assertAlive();
    this.#disk.damage.checkRead(this.path, offset, length);
    return this.#file.read(offset, length);
  }

  write(offset: number, bytes: Uint8Array, length?: number): void {
    const kind = kindOf(this.path);
    this.#point(`before write ${kind}`);
    this.#file.write(offset, bytes, length);
    this.#disk.damage.written(this.path, offset, length ?? bytes.length);
    this.#point(`after write ${kind}`);
  }

  writeAsync(offset: number, bytes: Uint8Array, callback: (error: Error | null) => void): void {
    this.#point(`before write ${kindOf(this.path)}`);
    this.#file.writeAsync(offset, bytes, callback);
    this.#disk.damage.written(this.path, offset, bytes.length);
  }

  truncate(sizeBytes: number): void {
    this.#point(`before truncate ${kindOf(this.path)}`);
    this.#file.truncate(sizeBytes);
  }

  sync(): void {
    const kind = kindOf(this.path);
    this.#point(`before sync ${kind}`);
    this.#process.spend(this.#disk.syncMs());
    this.#file.sync();
    this.#point(`after sync ${kind}`);
  }

  syncAsync(callback: (error: Error | null) => void): void {
    const kind = kindOf(this.path);
    this.#point(`before sync ${kind}`);
    this.#file.syncAsync((error) => {
      this.#point(`after sync ${kind}`);
      callback(error);
    });
  }

  /** Syncs after `delayMs` without waiting for completion. Used by planted bugs. */
  syncLater(delayMs: number): void {
    this.#process.complete(delayMs, () => {
      try {
        this.#file.syncAsync(() => {});
      } catch (error) {
        // Ignore the error if the file has been closed.
        if (!(error instanceof StorageError)) throw error;
      }
    });
  }

  lock(): boolean {
    this.#process.assertAlive();
    return this.#file.lock();
  }

  unlock(): void {
    if (this.#process.isAlive) this.#file.unlock();
  }

  close(): void {
    // A crash has already closed the files of a dead process.
    if (this.#process.isAlive) this.#file.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #point(point: string): void {
    this.#disk.point(this.#process, point);
  }
}
