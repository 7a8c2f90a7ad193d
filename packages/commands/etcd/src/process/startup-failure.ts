/** Names the cause of a startup error for the fatal log line. */

export interface StartupFailure {
  /** The log message. */
  readonly message: string;
  /** The `error` field. */
  readonly error: string;
}

export function describeStartupFailure(thrown: unknown): StartupFailure {
  if (!(thrown instanceof Error)) return { message: "failed to start etcd", error: String(thrown) };
  const error = listenErrorText(thrown) ?? thrown.message;
  // Node's listen errors and Go's both start with this word.
  if (error.startsWith("listen ")) return { message: "failed to listen", error };
  if (thrown.name === "CorruptionError") return { message: "the data directory is corrupt", error };
  if (thrown.name === "StorageError" || error.startsWith("cannot access data directory")) {
    return { message: "failed to open the data directory", error };
  }
  return { message: "failed to start etcd", error };
}

/** Error descriptions, worded as in Go's net package. */
const reasons: { readonly [code: string]: string } = {
  EADDRINUSE: "address already in use",
  EADDRNOTAVAIL: "cannot assign requested address",
  EACCES: "permission denied",
};

/**
 * Formats a listen error as Go does, for example `listen tcp 127.0.0.1:2379: bind: address already
 * in use`. Returns null for any other error.
 */
export function listenErrorText(error: unknown): string | null {
  if (!(error instanceof Error)) return null;
  const { code, syscall, address, port } = error as Error & {
    code?: string;
    syscall?: string;
    address?: string;
    port?: number;
  };
  const reason = code === undefined ? undefined : reasons[code];
  if (syscall !== "listen" || reason === undefined || address === undefined) return null;
  if (port === undefined || port === -1) return `listen unix ${address}: bind: ${reason}`;
  const host = address.includes(":") ? `[${address}]` : address;
  return `listen tcp ${host}:${port}: bind: ${reason}`;
}
