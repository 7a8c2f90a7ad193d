/**
 * TLS files that are reloaded when they change, so that certificates can be renewed without a
 * restart. A change is detected from file metadata, which is cheap enough for every handshake.
 */

import { type BigIntStats, closeSync, fstatSync, openSync, readFileSync, statSync } from "node:fs";
import { getSystemErrorMap } from "node:util";
import { type KeyPair, parseCaBundle, parseKeyPair, TlsInputError } from "./credentials.ts";
import type { TlsCredentials } from "./normalize.ts";

/** Certificate, key, CA and CRL files larger than this are rejected. */
const MAX_FILE_BYTES = 64 * 1024 * 1024;

/** An empty path means that the file is not configured. */
export interface TlsPaths {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
}

/**
 * Returns a function that reads the file's current contents. The function returns the same object
 * until the file changes. A pipe, such as `<(command)`, is read only once.
 *
 * While the file is unreadable, the function throws TlsInputError instead of returning the old
 * contents. An operator who deletes a certificate expects that it is no longer used.
 */
export function watchFile(path: string): () => Buffer {
  let current: { readonly stats: BigIntStats; readonly bytes: Buffer } | null = null;
  return () => {
    if (current !== null && !current.stats.isFile()) return current.bytes;
    try {
      if (current === null || !isSameFile(current.stats, statSync(path, { bigint: true }))) {
        current = readWhole(path);
      }
      return current.bytes;
    } catch (cause) {
      current = null;
      const { errno = 0, message } = cause as NodeJS.ErrnoException;
      const reason = errno === 0 ? message : getSystemErrorMap().get(errno)?.[1];
      const text = reason === "illegal operation on a directory" ? "is a directory" : reason;
      throw new TlsInputError(`open ${path}: ${text}`, { cause });
    }
  };
}

/**
 * Returns a function that reads and validates the files. The function returns the same object until
 * a file changes. It throws TlsInputError while any file is unusable, such as halfway through a
 * renewal.
 * @throws TlsInputError if the files are unusable now
 */
export function watchTlsFiles({ certFile, keyFile, caFile }: TlsPaths): () => TlsCredentials {
  if ((certFile === "") !== (keyFile === "")) {
    throw new TlsInputError(
      `KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`,
    );
  }
  const [readCert, readKey, readCa] = [watchFile(certFile), watchFile(keyFile), watchFile(caFile)];
  const pairOf = memoizeLast((cert: Buffer, key: Buffer) =>
    parseKeyPair({ name: certFile, bytes: cert }, { name: keyFile, bytes: key }),
  );
  const bundleOf = memoizeLast((bytes: Buffer) => parseCaBundle({ name: caFile, bytes }));
  const combine = memoizeLast((pair: KeyPair | null, ca: Buffer | null) => ({
    ...pair,
    ...(ca === null ? {} : { ca }),
  }));
  const read = (): TlsCredentials =>
    combine(
      certFile === "" ? null : pairOf(readCert(), readKey()),
      caFile === "" ? null : bundleOf(readCa()),
    );
  read();
  return read;
}

/** Wraps a reader so that it returns its last valid result while the files are unusable. */
export function keepingLastValid<T>(read: () => T): () => T {
  let current = read();
  return () => {
    try {
      current = read();
    } catch (error) {
      if (!(error instanceof TlsInputError)) throw error;
    }
    return current;
  };
}

/** Caches the latest result for as long as the arguments are identical. */
export function memoizeLast<Args extends readonly unknown[], T>(
  compute: (...args: Args) => T,
): (...args: Args) => T {
  let last: { readonly args: Args; readonly result: T } | null = null;
  return (...args) => {
    if (last === null || last.args.some((arg, i) => arg !== args[i])) {
      last = { args, result: compute(...args) };
    }
    return last.result;
  };
}

function readWhole(path: string): { readonly stats: BigIntStats; readonly bytes: Buffer } {
  const descriptor = openSync(path, "r");
  try {
    const stats = fstatSync(descriptor, { bigint: true });
    if (stats.size > MAX_FILE_BYTES) throw new Error(`more than ${MAX_FILE_BYTES} bytes`);
    return { stats, bytes: readFileSync(descriptor) };
  } finally {
    closeSync(descriptor);
  }
}

function isSameFile(a: BigIntStats, b: BigIntStats): boolean {
  return (["dev", "ino", "size", "mtimeNs", "ctimeNs"] as const).every((key) => a[key] === b[key]);
}
