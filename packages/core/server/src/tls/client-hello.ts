/**
 * Reads the ALPN protocols of a ClientHello (RFC 8446, 4.1.2, and RFC 7301) before the handshake
 * starts. The result only selects the thread that runs the handshake. OpenSSL validates the message.
 */

import type { Socket } from "node:net";

const HANDSHAKE_RECORD = 0x16;
const RECORD_HEADER_BYTES = 5;
const MAX_RECORD_BYTES = 1 << 14;
/** The message's type and length, the version and the random bytes. */
const FIXED_BYTES = 4 + 2 + 32;
const ALPN = 16;

/**
 * Waits for the first TLS record, and leaves it in the socket's buffer. Does not call `done` if the
 * connection closes first.
 */
export function peekProtocols(socket: Socket, done: (protocols: readonly string[]) => void): void {
  let seen = Buffer.alloc(0);
  const read = (): void => {
    for (let chunk = socket.read(); chunk !== null; chunk = socket.read()) {
      seen = Buffer.concat([seen, chunk]);
    }
    const protocols = offeredProtocols(seen);
    if (protocols === null) socket.once("readable", read);
    else if (!socket.destroyed) {
      socket.unshift(seen);
      done(protocols);
    }
  };
  read();
}

/**
 * Returns null if the first record is incomplete, and no protocols unless it holds a whole
 * ClientHello with ALPN.
 */
export function offeredProtocols(bytes: Buffer): string[] | null {
  if (bytes.length > 0 && bytes[0] !== HANDSHAKE_RECORD) return [];
  if (bytes.length < RECORD_HEADER_BYTES) return null;
  const length = bytes.readUInt16BE(3);
  if (length > MAX_RECORD_BYTES) return [];
  if (bytes.length < RECORD_HEADER_BYTES + length) return null;
  let rest = bytes.subarray(RECORD_HEADER_BYTES + FIXED_BYTES, RECORD_HEADER_BYTES + length);
  /** Takes a vector with a length prefix. A truncated one is empty and leaves nothing to read. */
  const vector = (prefixBytes: number): Buffer => {
    const size = rest.length < prefixBytes ? rest.length : rest.readUIntBE(0, prefixBytes);
    const end = prefixBytes + size;
    const value = rest.subarray(prefixBytes, end <= rest.length ? end : 0);
    rest = rest.subarray(end);
    return value;
  };
  // The session ID, the cipher suites and the compression methods.
  for (const prefixBytes of [1, 2, 1]) vector(prefixBytes);
  rest = vector(2);
  while (rest.length >= 2) {
    const type = rest.readUInt16BE(0);
    rest = rest.subarray(2);
    const extension = vector(2);
    if (type !== ALPN) continue;
    const protocols: string[] = [];
    for (rest = extension.subarray(2); rest.length > 0;)
      protocols.push(vector(1).toString("latin1"));
    return protocols;
  }
  return [];
}
