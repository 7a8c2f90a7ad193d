/**
 * Atomically writes the output file of `snapshot save`. Data goes to a uniquely named `.part` file,
 * which is renamed to the final path once it is complete.
 */

import { createHash, randomBytes } from "node:crypto";
import { closeSync, fsync, openSync, renameSync, rmSync, statSync, writeSync } from "node:fs";
import { BackgroundSync } from "@kvorum/base";
import { CommandError, ExitCode, errnoText } from "@kvorum/command-kit";

const PRIVATE_MODE = 0o600;
/**
 * Size of the SHA-256 that follows the database. The database size is a multiple of the sector
 * size.
 */
const CHECKSUM_BYTES = 32;
const SECTOR_BYTES = 512;

export class SnapshotFile {
  /** Path of the temporary `.part` file. */
  readonly partPath: string;
  readonly #path: string;
  readonly #descriptor: number;
  readonly #sync = new BackgroundSync({ syncAsync: (done) => fsync(this.#descriptor, done) });
  readonly #hash = createHash("sha256");
  /** The last bytes received. They are the checksum if no more data follows. */
  #tail: Uint8Array = new Uint8Array(0);
  #sizeBytes = 0;
  #state: "open" | "saved" | "closed" = "open";

  /**
   * @throws CommandError with the Interrupted exit code. All other methods throw the same error on
   *   failure.
   */
  constructor(path: string) {
    // Check the destination first, to fail before the download starts and to avoid replacing a
    // device such as /dev/null.
    const obstacle = obstacleAt(path);
    if (obstacle !== null) throw interrupted(`could not save to ${path}: it is ${obstacle}`);
    this.#path = path;
    this.partPath = `${path}.${randomBytes(4).toString("hex")}.part`;
    this.#descriptor = attempt(
      `could not open ${this.partPath}`,
      () => openSync(this.partPath, "wx", PRIVATE_MODE),
      `open ${this.partPath}`,
    );
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  write(bytes: Uint8Array): void {
    attempt(
      "could not write snapshot",
      () => {
        for (let at = 0; at < bytes.length;) at += writeSync(this.#descriptor, bytes, at);
      },
      `write ${this.partPath}`,
    );
    this.#sizeBytes += bytes.length;
    void this.#sync.wrote(this.#sizeBytes);
    const isLong = bytes.length >= CHECKSUM_BYTES;
    if (isLong) this.#hash.update(this.#tail);
    const unhashed = isLong ? bytes : Buffer.concat([this.#tail, bytes]);
    const end = Math.max(0, unhashed.length - CHECKSUM_BYTES);
    this.#hash.update(unhashed.subarray(0, end));
    this.#tail = Uint8Array.from(unhashed.subarray(end));
  }

  /** Verifies the checksum and fsyncs the file. */
  async finish(): Promise<void> {
    if (this.#sizeBytes % SECTOR_BYTES !== CHECKSUM_BYTES) {
      throw interrupted(`sha256 checksum not found [bytes: ${this.#sizeBytes}]`);
    }
    const actual = this.#hash.digest("hex");
    const expected = Buffer.from(this.#tail).toString("hex");
    if (actual !== expected) {
      throw interrupted(
        `snapshot was corrupted in transit: expected sha256 ${expected}, got ${actual}`,
      );
    }
    await this.#sync.finish().catch((error: unknown) => {
      throw interrupted(`could not fsync snapshot (sync ${this.partPath}: ${errnoText(error)})`);
    });
  }

  /** Renames the part file to the final path. */
  publish(): void {
    attempt(
      `could not rename ${this.partPath} to ${this.#path}`,
      () => renameSync(this.partPath, this.#path),
      `rename ${this.partPath} ${this.#path}`,
    );
    this.#state = "saved";
  }

  /** Closes the file, and removes it if it was not published. */
  close(): void {
    if (this.#state === "closed") return;
    closeSync(this.#descriptor);
    if (this.#state === "open") rmSync(this.partPath, { force: true });
    this.#state = "closed";
  }
}

/**
 * If the file at `path` must not be replaced, returns a description of that file. Otherwise returns
 * null.
 */
function obstacleAt(path: string): string | null {
  try {
    const status = statSync(path, { throwIfNoEntry: false });
    if (status === undefined || status.isFile()) return null;
    return status.isDirectory() ? "a directory" : "a device, pipe or socket";
  } catch {
    // Opening the part file will report the error.
    return null;
  }
}

function attempt<Result>(action: string, operation: () => Result, systemCall: string): Result {
  try {
    return operation();
  } catch (error) {
    throw interrupted(`${action} (${systemCall}: ${errnoText(error)})`);
  }
}

function interrupted(message: string): CommandError {
  return new CommandError(ExitCode.Interrupted, message);
}
