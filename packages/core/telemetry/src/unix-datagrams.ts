/**
 * Sends datagrams to Unix sockets, which Node does not support. Service managers and the journal
 * accept only datagrams, and trust only those sent by the member's own process. This module
 * therefore calls the C library through an FFI package, which is loaded on first use.
 */

import { getSystemErrorMap } from "node:util";
import { messageOf } from "@kvorum/base";
import { loadKoffi } from "./koffi.ts";

/** C library functions, and the errno of the last call. */
interface SocketCalls {
  socket(domain: number, type: number, protocol: number): number;
  sendto(
    descriptor: number,
    bytes: Uint8Array,
    length: number,
    flags: number,
    address: Uint8Array,
    addressLength: number,
  ): number;
  close(descriptor: number): number;
  errno(): number;
}

// Linux constants, identical on all architectures that etcd supports.
const AF_UNIX = 1;
const SOCK_DGRAM_CLOEXEC = 0o2000002;
const MSG_DONTWAIT_NOSIGNAL = 0x4040;
/** Maximum length of a socket path, in bytes. */
const MAX_PATH_BYTES = 107;

let calls: SocketCalls | null = null;

/**
 * Sends one datagram to the socket at `path`. A leading `@` denotes an abstract socket name. Never
 * blocks.
 * @returns null on success, otherwise an error message in Go's format
 */
export function sendDatagram(path: string, text: string): string | null {
  const failure = (reason: string): string => `dial unixgram ${path}: connect: ${reason}`;
  if (process.platform !== "linux") return failure("not supported on this system");
  const pathBytes = Buffer.from(path, "utf8");
  if (pathBytes.length > MAX_PATH_BYTES) return failure("invalid argument");
  const isAbstract = path.startsWith("@");
  if (isAbstract) pathBytes[0] = 0;
  const address = Buffer.alloc(2 + pathBytes.length + (isAbstract ? 0 : 1));
  new Uint16Array(address.buffer, address.byteOffset, 1)[0] = AF_UNIX;
  address.set(pathBytes, 2);
  try {
    calls ??= loadCalls();
  } catch (error) {
    return failure(messageOf(error));
  }
  const descriptor = calls.socket(AF_UNIX, SOCK_DGRAM_CLOEXEC, 0);
  if (descriptor < 0) return failure(errorText(calls.errno()));
  const bytes = Buffer.from(text, "utf8");
  const sent = calls.sendto(
    ...([descriptor, bytes, bytes.length, MSG_DONTWAIT_NOSIGNAL] as const),
    ...([address, address.length] as const),
  );
  const errno = calls.errno();
  calls.close(descriptor);
  return sent < 0 ? failure(errorText(errno)) : null;
}

function loadCalls(): SocketCalls {
  const koffi = loadKoffi();
  if (koffi instanceof Error) throw koffi;
  const library = koffi.load(null);
  return {
    socket: library.func("int socket(int, int, int)"),
    sendto: library.func("int64_t sendto(int, const void *, size_t, int, const void *, uint32_t)"),
    close: library.func("int close(int)"),
    errno: () => koffi.errno(),
  };
}

function errorText(errno: number): string {
  return getSystemErrorMap().get(-errno)?.[1] ?? `errno ${errno}`;
}
