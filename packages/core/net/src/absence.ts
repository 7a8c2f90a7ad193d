/** Distinguishes a server that does not exist from one that is unresponsive. */

import { once } from "node:events";
import { connect, type LookupFunction } from "node:net";

export interface AbsenceOptions {
  readonly timeoutMs: number;
  readonly lookup?: LookupFunction | undefined;
}

/**
 * Whether the connection to an HTTP or HTTPS URL is refused, or its host name does not exist.
 * Returns false after a timeout or a DNS failure, because neither proves that the server is absent.
 * Also returns false for any other kind of URL.
 */
export async function isServerAbsent(
  url: string,
  { timeoutMs, lookup }: AbsenceOptions,
): Promise<boolean> {
  const match = /^https?:\/\/\[?([^\]/]+)]?:(\d+)$/.exec(url);
  if (match === null) return false;
  const socket = connect({ host: match[1]!, port: Number(match[2]), lookup });
  try {
    await once(socket, "connect", { signal: AbortSignal.timeout(timeoutMs) });
    return false;
  } catch (error) {
    return provesAbsence(error as Error);
  } finally {
    socket.destroy();
  }
}

function provesAbsence(error: NodeJS.ErrnoException): boolean {
  if (error instanceof AggregateError) return error.errors.every(provesAbsence);
  if (error.code !== "ENOTFOUND") return error.code === "ECONNREFUSED";
  // Lookups through `CachingResolver` also report this error code if a name server is unresponsive.
  return error.syscall === "getaddrinfo" || error.message.endsWith(": no such host");
}
