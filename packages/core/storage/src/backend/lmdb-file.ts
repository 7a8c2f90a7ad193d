/** Verifies an LMDB file before LMDB maps it, and reads the file's bytes as of one commit. */

import { CorruptionError, finishSteps } from "@kvorum/base";
import type { FileSystem } from "../file-system.ts";
import { ALWAYS_VERIFIED_BYTES } from "../limits.ts";
import { type LmdbMeta, type ReadableFile, readMeta } from "./lmdb-format.ts";
import { type VerificationLevel, verifyLmdbFile } from "./lmdb-verifier.ts";

/**
 * Verifies a file without writing to it. If `level` is lower, the stricter `pages` level is
 * used in two cases: if the extra checks are cheap, or if the file ends before its last allocated
 * page. Such a truncated file is valid only if the missing pages are free.
 *
 * The file may belong to a running member, whose commits can reuse the pages that are being
 * verified. A verification failure is therefore ignored if a commit happened during verification.
 * Later reads still verify each record.
 * @throws CorruptionError with file and offset; StorageError
 */
export function checkLmdbFile(
  fileSystem: FileSystem,
  path: string,
  level: VerificationLevel,
): void {
  finishSteps(checkLmdbFileIncrementally(fileSystem, path, level));
}

/** Like `checkLmdbFile`, but yields about once per millisecond. */
export function* checkLmdbFileIncrementally(
  fileSystem: FileSystem,
  path: string,
  level: VerificationLevel,
): Generator<void, void> {
  using file = fileSystem.open(path, "read");
  const { pagesCount, pageBytes, transactionId } = readMeta(file);
  const sizeBytes = file.sizeBytes();
  const isRaised =
    (level === "directory" || level === "branches") &&
    (sizeBytes <= ALWAYS_VERIFIED_BYTES || sizeBytes < pagesCount * pageBytes);
  try {
    yield* verifyLmdbFile(file, isRaised ? "pages" : level);
  } catch (error) {
    const isLive =
      error instanceof CorruptionError && readMeta(file).transactionId !== transactionId;
    if (!isLive) throw error;
  }
}

/**
 * Returns a view of the file as of its last commit. That commit must be complete, and the view is
 * valid only while a read transaction pins it. Later commits do not overwrite the pinned pages, but
 * they do overwrite the two meta pages. The view therefore keeps the current meta page in memory
 * and returns it for both meta pages.
 * @throws CorruptionError with file and offset; StorageError
 */
export function readLmdbFile(file: ReadableFile, commit: LmdbMeta = readMeta(file)): ReadableFile {
  const { page: meta, pageBytes, pagesCount } = commit;
  const sizeBytes = Math.min(pagesCount * pageBytes, file.sizeBytes());
  const metaPages = new Uint8Array(2 * pageBytes);
  for (const page of [0, 1]) {
    metaPages.set(meta, page * pageBytes);
    metaPages[page * pageBytes] = page;
  }
  return {
    path: file.path,
    sizeBytes: () => sizeBytes,
    read: (offset, length, buffer) => {
      const bytes = file.read(offset, Math.max(0, Math.min(length, sizeBytes - offset)), buffer);
      if (offset < metaPages.length) bytes.set(metaPages.subarray(offset, offset + bytes.length));
      return bytes;
    },
  };
}
