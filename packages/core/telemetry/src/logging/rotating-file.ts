/**
 * A log file that is rotated by size: --enable-log-rotation, configured by
 * --log-rotation-config-json. docs/spec/etcd-command.md 2.4 and 7.1.
 *
 * A full file is renamed to `name-2026-11-20T09-23-23.087.ext` in the same directory (UTC, or local
 * time if configured). Old files are removed by count and age, and compressed to `.gz`, in the
 * background. If rotation fails, logging continues to the current file. If another process removes
 * or renames the file, the next rotation recreates it.
 */

import { closeSync, fstat, fstatSync, renameSync, write, writeSync } from "node:fs";
import { open, readdir, rename, stat, unlink } from "node:fs/promises";
import path from "node:path";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { createGzip } from "node:zlib";
import type { Clock } from "@kvorum/base";
import { type LogSink, openForAppend } from "./sinks.ts";

export interface RotationSettings {
  /** Size in MiB at which the file is rotated. 0 means 100. */
  readonly maxSizeMegabytes: number;
  /** Number of days to keep rotated files. 0 keeps them forever. */
  readonly maxAgeDays: number;
  /** Maximum number of rotated files to keep. 0 means no limit. */
  readonly maxBackups: number;
  readonly localTime: boolean;
  readonly compress: boolean;
}

export interface Backup {
  readonly filePath: string;
  readonly takenMs: number;
}

export interface RotatingFileOptions {
  /** The mode of newly created files. By default, the umask determines it. */
  readonly mode?: number | undefined;
  /**
   * Makes appended data durable. Without it, `sync` does nothing.
   * @param isNew - true for the first call after a file was opened, whose name may not be durable.
   */
  readonly syncFile?: ((descriptor: number, isNew: boolean) => Promise<void>) | undefined;
}

const NO_FILE = -1;
const MEGABYTE = 1024 * 1024;
const DEFAULT_MEGABYTES = 100;
const DAY_MS = 24 * 60 * 60 * 1000;
const stampPattern = /^(\d{4}-\d{2}-\d{2})T(\d{2})-(\d{2})-(\d{2}\.\d{3})$/;

export class RotatingFile implements LogSink {
  readonly #path: string;
  readonly #settings: RotationSettings;
  readonly #clock: Clock;
  readonly #maxBytes: number;
  readonly #mode: number | undefined;
  readonly #syncFile: RotatingFileOptions["syncFile"];
  /** Whether the output is a regular file. A device or a FIFO must never be renamed. */
  readonly #isRegular: boolean;
  #descriptor: number;
  #sizeBytes: number;
  #isNew = true;
  #needsSync = false;
  #droppedLines = 0;
  #closed = false;
  /** Promise chain that serializes background cleanups. */
  #housekeeping: Promise<void> = Promise.resolve();

  /** @throws the system error if the file cannot be opened. */
  constructor(
    filePath: string,
    settings: RotationSettings,
    clock: Clock,
    { mode, syncFile }: RotatingFileOptions = {},
  ) {
    this.#mode = mode;
    this.#syncFile = syncFile;
    this.#path = filePath;
    this.#settings = settings;
    this.#clock = clock;
    const megabytes = settings.maxSizeMegabytes > 0 ? settings.maxSizeMegabytes : DEFAULT_MEGABYTES;
    this.#maxBytes = megabytes * MEGABYTE;
    this.#descriptor = openForAppend(filePath, mode);
    const stats = fstatSync(this.#descriptor);
    this.#sizeBytes = stats.size;
    this.#isRegular = stats.isFile();
  }

  get droppedLines(): number {
    return this.#droppedLines;
  }

  write(lines: string): void {
    if (this.#closed) return;
    const bytes = Buffer.from(lines, "utf8");
    if (this.#isFull(bytes.length)) this.#rotate();
    try {
      let offset = 0;
      while (offset < bytes.length) offset += writeSync(this.#descriptor, bytes, offset);
      this.#sizeBytes += bytes.length;
    } catch {
      this.#droppedLines++;
    }
  }

  /**
   * Like `write`, but does not block, and reports failures. Resolves with the number of bytes
   * written, which may be fewer than given. Await it before the next call or `close`.
   * If another process has removed or renamed the file, a new file is opened at its path.
   * @param startsLine - false for the remainder of a partial write, which must stay in this file.
   */
  async append(bytes: Uint8Array, startsLine: boolean): Promise<number> {
    await this.releaseIfMoved();
    if (this.#descriptor === NO_FILE) {
      this.#descriptor = openForAppend(this.#path, this.#mode);
      this.#isNew = true;
      this.#sizeBytes = fstatSync(this.#descriptor).size;
    }
    if (startsLine && this.#isFull(bytes.length)) {
      await this.sync();
      this.#rotate();
    }
    const { bytesWritten } = await promisify(write)(this.#descriptor, bytes);
    this.#needsSync = this.#isRegular;
    // Another process may have truncated the file, or removed it during the write.
    const { size, nlink } = await promisify(fstat)(this.#descriptor);
    this.#sizeBytes = size;
    return nlink === 0 && (await this.#hasMoved()) ? 0 : bytesWritten;
  }

  /** Makes all earlier appends durable. Await it before the next call or `close`. */
  async sync(): Promise<void> {
    if (!this.#needsSync) return;
    // The system reports a failed write-back only once, so a second attempt would prove nothing.
    this.#needsSync = false;
    await this.#syncFile?.(this.#descriptor, this.#isNew);
    this.#isNew = false;
  }

  /**
   * Closes the file if another process has removed or renamed it. While it is open, a removed file
   * occupies space that its successor may need. The next `append` opens a new file.
   */
  async releaseIfMoved(): Promise<void> {
    if (this.#descriptor === NO_FILE || !(await this.#hasMoved())) return;
    await this.sync();
    const descriptor = this.#descriptor;
    this.#descriptor = NO_FILE;
    closeSync(descriptor);
  }

  async #hasMoved(): Promise<boolean> {
    if (!this.#isRegular) return false;
    const opened = await promisify(fstat)(this.#descriptor);
    // If the path is unusable for another reason, opening it reports that.
    const named = await stat(this.#path).catch(() => null);
    return named?.ino !== opened.ino || named.dev !== opened.dev;
  }

  flush(): void {
    // Writes are unbuffered, so there is nothing to flush.
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#descriptor !== NO_FILE) closeSync(this.#descriptor);
  }

  /** Lists the rotated files, newest first. */
  async backups(): Promise<Backup[]> {
    const { dir, name, ext } = path.parse(this.#path);
    return (await readdir(dir === "" ? "." : dir))
      .map((file) => ({ filePath: path.join(dir, file), takenMs: this.#takenMs(file, name, ext) }))
      .filter((backup) => !Number.isNaN(backup.takenMs))
      .sort((a, b) => b.takenMs - a.takenMs);
  }

  /** Resolves when the background removal and compression of old files have finished. */
  settled(): Promise<void> {
    return this.#housekeeping;
  }

  #isFull(addedBytes: number): boolean {
    return this.#isRegular && this.#sizeBytes > 0 && this.#sizeBytes + addedBytes > this.#maxBytes;
  }

  #rotate(): void {
    let next: number;
    try {
      this.#renameAway();
      next = openForAppend(this.#path, this.#mode);
    } catch {
      // Rotation failed. Keep writing to the open descriptor, even if its file has been renamed,
      // and retry after another #maxBytes bytes.
      this.#sizeBytes = 0;
      return;
    }
    closeSync(this.#descriptor);
    this.#descriptor = next;
    this.#isNew = true;
    this.#sizeBytes = 0;
    this.#housekeeping = this.#housekeeping.then(() => this.#cleanUp());
  }

  #renameAway(): void {
    try {
      renameSync(this.#path, this.#backupPath(this.#clock.wallMs()));
    } catch (error) {
      // ENOENT means that another process has already removed or renamed the file.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }

  #backupPath(wallMs: number): string {
    const { dir, name, ext } = path.parse(this.#path);
    const offsetMs = this.#settings.localTime ? -new Date(wallMs).getTimezoneOffset() * 60_000 : 0;
    const stamp = new Date(Math.floor(wallMs) + offsetMs)
      .toISOString()
      .slice(0, -1)
      .replaceAll(":", "-");
    return path.join(dir, `${name}-${stamp}${ext}`);
  }

  async #cleanUp(): Promise<void> {
    let backups: readonly Backup[];
    try {
      backups = await this.backups();
    } catch {
      return;
    }
    const { maxBackups, maxAgeDays } = this.#settings;
    const oldestMs = maxAgeDays > 0 ? this.#clock.wallMs() - maxAgeDays * DAY_MS : -Infinity;
    for (let i = 0; i < backups.length; i++) {
      const { filePath, takenMs } = backups[i]!;
      try {
        if ((maxBackups > 0 && i >= maxBackups) || takenMs < oldestMs) await unlink(filePath);
        else if (this.#settings.compress && !filePath.endsWith(".gz")) await compressFile(filePath);
      } catch {
        // The next cleanup will retry this file.
      }
    }
  }

  /** Returns the timestamp in a backup's file name, or NaN for any other file. */
  #takenMs(file: string, name: string, ext: string): number {
    const plain = file.endsWith(".gz") ? file.slice(0, -3) : file;
    if (!plain.startsWith(`${name}-`) || !plain.endsWith(ext)) return Number.NaN;
    const stamp = plain.slice(name.length + 1, plain.length - ext.length);
    const match = stampPattern.exec(stamp);
    if (match === null) return Number.NaN;
    const time = Date.parse(`${match[1]!}T${match[2]!}:${match[3]!}:${match[4]!}Z`);
    return this.#settings.localTime ? time + new Date(time).getTimezoneOffset() * 60_000 : time;
  }
}

async function compressFile(filePath: string): Promise<void> {
  const unfinished = `${filePath}.gz.unfinished`;
  const source = await open(filePath, "r");
  try {
    const mode = (await source.stat()).mode & 0o777;
    const target = await open(unfinished, "w", mode);
    try {
      await target.chmod(mode);
      // The copy must be durable before the original is removed.
      const output = target.createWriteStream({ flush: true });
      await pipeline(source.createReadStream(), createGzip(), output);
      await rename(unfinished, `${filePath}.gz`);
    } catch (error) {
      // Remove the partial file now, because the disk may be full and no later cleanup would remove
      // it.
      await unlink(unfinished);
      throw error;
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
  await unlink(filePath);
}
