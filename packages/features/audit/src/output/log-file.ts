/** The audit log's file. A full disk makes writes fail, but never prevents startup. */

import { existsSync } from "node:fs";
import { lstat, open, rm, stat, statfs } from "node:fs/promises";
import { dirname, resolve, sep } from "node:path";
import type { Clock } from "@kvorum/base";
import { NodeFileSystem, spoolReserveBytes, syncParent } from "@kvorum/storage";
import { RotatingFile, type RotationSettings } from "@kvorum/telemetry";
import { type Destination, syncFile } from "./destination.ts";

/** Only the owner may access the log, because keys and user names are confidential. */
const FILE_MODE = 0o600;
const NEWLINE = 0x0a;
/** Unlike a wrong path, these errors can go away without a restart. */
const TRANSIENT_CODES = ["ENOSPC", "EDQUOT", "EIO"];
const STAT_BLOCK_BYTES = 512;
/** The free space that the log keeps on a disk that it does not share with the member. */
const MIN_FREE_BYTES = 1 << 20;
/** How long a file system such as ZFS or Btrfs may take to report the space of a removed file. */
const RELEASE_DELAY_MS = 30_000;

export interface LogFileOptions {
  readonly path: string;
  readonly rotation: RotationSettings;
  readonly clock: Clock;
  readonly isSynced: boolean;
  /** The log never fills up a disk that holds one of these directories. */
  readonly memberDirectories: readonly string[];
  /** If set, the oldest rotated files are removed when the disk is nearly full, and reported here. */
  readonly onRemove?: (path: string) => void;
}

export class LogFile implements Destination {
  readonly #options: LogFileOptions;
  #file: RotatingFile | null = null;
  #hasWritten = false;
  /** Space that was freed but is not reported yet. It must not cause further removals. */
  #unreleased = { bytes: 0, untilMs: 0 };

  /** @throws the system error if the path is unusable. */
  constructor(options: LogFileOptions) {
    this.#options = options;
    try {
      createSharedParent(options);
      this.#open();
    } catch (error) {
      // The first write tries again, and reports the error.
      if (!TRANSIENT_CODES.includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    }
  }

  async append(bytes: Uint8Array, startsLine: boolean): Promise<number> {
    const file = this.#open();
    await this.#requireSpace(file, bytes.length);
    // A crash or a full disk may have left a partial record. Terminate that line, so that the next
    // record starts on a new line.
    if (!this.#hasWritten && (await endsMidLine(this.#options.path))) {
      await file.append(Uint8Array.of(NEWLINE), false);
    }
    this.#hasWritten = true;
    return file.append(bytes, startsLine);
  }

  async sync(): Promise<void> {
    await this.#file?.sync();
  }

  /** Returns the paths of the rotated files, newest first. */
  async rotatedPaths(): Promise<string[]> {
    return ((await this.#file?.backups()) ?? []).map(({ filePath }) => filePath);
  }

  close(): void {
    this.#file?.close();
  }

  #open(): RotatingFile {
    const { path, rotation, clock, isSynced } = this.#options;
    this.#file ??= new RotatingFile(path, rotation, clock, {
      mode: FILE_MODE,
      syncFile: isSynced ? (fd, isNew) => syncFile(fd, isNew ? path : null) : undefined,
    });
    return this.#file;
  }

  /** The member stops if it cannot write to its own disk, so the log leaves it a reserve. */
  async #requireSpace(file: RotatingFile, sizeBytes: number): Promise<void> {
    const directory = dirname(this.#options.path);
    const { bavail, blocks, bsize } = await statfs(directory);
    const reserveBytes = spoolReserveBytes(blocks * bsize);
    const spareBytes = bavail * bsize - sizeBytes;
    if (spareBytes >= reserveBytes) return;
    // If the log was removed to free space, this lets the next attempt succeed.
    await file.releaseIfMoved();
    const isShared = await this.#isOnMemberDisk(directory);
    const missingBytes = (isShared ? reserveBytes : MIN_FREE_BYTES) - spareBytes;
    // Some network file systems report no size.
    if (missingBytes <= 0 || (blocks === 0 && !isShared)) return;
    if (await this.#free(file, missingBytes, bavail * bsize)) return;
    if (!isShared) return;
    throw new Error(
      `${directory} is on the member's disk, which has less than ${reserveBytes >> 20} MiB free`,
    );
  }

  async #isOnMemberDisk(directory: string): Promise<boolean> {
    const { dev } = await stat(directory);
    for (const memberDirectory of this.#options.memberDirectories) {
      if ((await unlessMissing(stat(memberDirectory)))?.dev === dev) return true;
    }
    return false;
  }

  /** Removes the oldest rotated files and returns true, unless all of them would not free enough. */
  async #free(file: RotatingFile, missingBytes: number, freeBytes: number): Promise<boolean> {
    const { clock, onRemove, path } = this.#options;
    if (onRemove === undefined) return false;
    const { bytes, untilMs } = this.#unreleased;
    if (clock.monotonicMs() < untilMs && missingBytes <= bytes) return true;
    await file.settled();
    const chosen: string[] = [];
    let chosenBytes = 0;
    for (const rotated of (await this.rotatedPaths()).reverse()) {
      const stats = await unlessMissing(lstat(rotated));
      // Removing a link frees nothing.
      if (stats?.isFile() !== true || stats.nlink > 1) continue;
      chosen.push(rotated);
      chosenBytes += stats.blocks * STAT_BLOCK_BYTES;
      if (chosenBytes >= missingBytes) break;
    }
    if (chosenBytes < missingBytes) return false;
    for (const rotated of chosen) {
      await rm(rotated, { force: true });
      onRemove(rotated);
    }
    const { bavail, bsize } = await statfs(dirname(path));
    const isReleased = bavail * bsize - freeBytes >= chosenBytes / 2;
    this.#unreleased = {
      bytes: isReleased ? 0 : chosenBytes,
      untilMs: clock.monotonicMs() + RELEASE_DELAY_MS,
    };
    return true;
  }
}

/**
 * Creates the log's directory if the member is about to create it for its data anyway. Any other
 * missing directory is probably a typo or a volume that is not mounted.
 */
function createSharedParent({ path, memberDirectories }: LogFileOptions): void {
  const directory = dirname(resolve(path));
  const isShared = memberDirectories.some((own) =>
    (resolve(own) + sep).startsWith(directory + sep),
  );
  if (!isShared || existsSync(directory)) return;
  const fileSystem = new NodeFileSystem();
  fileSystem.makeDirectory(directory);
  syncParent(fileSystem, directory);
}

async function endsMidLine(path: string): Promise<boolean> {
  const size = (await unlessMissing(stat(path)))?.size ?? 0;
  if (size === 0) return false;
  const handle = await open(path, "r");
  try {
    const { buffer } = await handle.read(Buffer.alloc(1), 0, 1, size - 1);
    return buffer[0] !== NEWLINE;
  } finally {
    await handle.close();
  }
}

function unlessMissing<Result>(work: Promise<Result>): Promise<Result | null> {
  return work.catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return null;
    throw error;
  });
}
