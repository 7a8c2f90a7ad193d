/**
 * C library calls that Node.js does not expose: locking and releasing memory, scheduler time
 * slices, exiting, shared ports, accepting and duplicating connections, and measuring send queues.
 */

import { readFileSync } from "node:fs";
import { isIP, isIPv6 } from "node:net";
import { getSystemErrorMap } from "node:util";
import type { TcpAddress } from "@kvorum/net";
import { type Koffi, loadKoffi } from "@kvorum/telemetry";

type Call = (...values: readonly unknown[]) => number;

/** Thrown if a C library call fails or the platform's C library is not supported. */
export class SystemCallError extends Error {
  override readonly name = "SystemCallError";
}

class Library {
  readonly #koffi: Koffi;
  readonly #library: ReturnType<Koffi["load"]>;

  /**
   * @param what - the name of the operation, used in the error message if the platform is not
   *   supported.
   */
  constructor(what: string) {
    if (process.platform !== "linux") {
      throw new SystemCallError(`${what}: not supported on ${process.platform}`);
    }
    const koffi = loadKoffi();
    if (koffi instanceof Error) throw new SystemCallError(`${what}: ${koffi.message}`);
    this.#koffi = koffi;
    this.#library = this.#koffi.load(null);
  }

  call(signature: string): Call {
    return this.#library.func(signature) as Call;
  }

  failure(call: string): SystemCallError {
    const errno = this.#koffi.errno();
    return new SystemCallError(`${call}: ${getSystemErrorMap().get(-errno)?.[1] ?? errno}`);
  }
}

/** Locks pages as they are faulted in, so address space that is only reserved uses no memory. */
const MLOCK_ONFAULT = 1;

/**
 * Locks the pages of a memory-mapped file, including those that are accessed later.
 * @param path - the canonical path, without symbolic links
 * @throws SystemCallError, for example if the limit (ulimit -l) is exceeded
 */
export function lockMappedFile(path: string): void {
  const library = new Library("mlock");
  const lock = library.call("int mlock2(size_t, size_t, int)");
  let count = 0;
  for (const line of readMappings().split("\n")) {
    const match = /^([0-9a-f]+)-([0-9a-f]+) (?:\S+ +){4}(.*)$/.exec(line);
    if (match === null || match[3] !== path) continue;
    const [start, end] = [BigInt(`0x${match[1]}`), BigInt(`0x${match[2]}`)];
    if (lock(start, end - start, MLOCK_ONFAULT) !== 0) {
      throw new SystemCallError(`${library.failure("mlock").message} (see ulimit -l)`);
    }
    count++;
  }
  if (count === 0) throw new SystemCallError(`mlock: ${path} is not mapped`);
}

function readMappings(): string {
  try {
    return readFileSync("/proc/self/maps", "utf8");
  } catch (cause) {
    throw new SystemCallError(`mlock: /proc must be mounted (${(cause as Error).message})`, {
      cause,
    });
  }
}

/**
 * Returns a function that releases the allocator's free pages.
 * @throws Error unless the C library is glibc.
 */
export function allocatorTrimmer(): () => void {
  const trim = new Library("malloc_trim").call("int malloc_trim(size_t)");
  return () => void trim(0);
}

/** System call numbers of sched_setattr and sched_getattr, which glibc wraps only since 2.41. */
const SCHEDULER_CALLS: { readonly [architecture: string]: { set: number; get: number } } = {
  x64: { set: 314, get: 315 },
  arm64: { set: 274, get: 275 },
};
/** The original size of struct sched_attr and the offsets of two of its fields. */
const SCHED_ATTR = { bytes: 48, policy: 4, runtime: 24 };
const SCHED_OTHER = 0;

/**
 * Shortens the scheduler time slice of this thread and of threads that it starts later. Returns
 * false if the slice is already short enough, if the thread uses another scheduling policy, or if
 * the kernel does not support the setting and reports 0.
 * @throws SystemCallError
 */
export function shortenTimeSlice(sliceNs: number): boolean {
  const numbers = SCHEDULER_CALLS[process.arch];
  if (numbers === undefined) return false;
  const library = new Library("sched_setattr");
  const call = library.call("long syscall(long, long, void *, long, long)");
  const attributes = Buffer.alloc(SCHED_ATTR.bytes);
  if (call(numbers.get, 0, attributes, attributes.length, 0) !== 0) {
    throw library.failure("sched_getattr");
  }
  if (attributes.readUInt32LE(SCHED_ATTR.policy) !== SCHED_OTHER) return false;
  if (attributes.readBigUInt64LE(SCHED_ATTR.runtime) <= sliceNs) return false;
  attributes.writeBigUInt64LE(BigInt(sliceNs), SCHED_ATTR.runtime);
  if (call(numbers.set, 0, attributes, 0, 0) !== 0) throw library.failure("sched_setattr");
  return true;
}

/**
 * Exits without running exit handlers or waiting for other threads. Returns only if the C library
 * cannot be called.
 */
export function exitImmediately(exitCode: number): void {
  try {
    new Library("_exit").call("void _exit(int)")(exitCode);
  } catch {
    // koffi is an optional dependency.
  }
}

const AF_INET = 2;
const AF_INET6 = 10;
/** SOCK_NONBLOCK and SOCK_CLOEXEC. */
const SOCKET_FLAGS = 0x800 | 0x80000;
const STREAM_SOCKET = 1 | SOCKET_FLAGS;
const SOL_SOCKET = 1;
const SO_REUSEADDR = 2;
const SO_REUSEPORT = 15;
const IPPROTO_IPV6 = 41;
const IPV6_V6ONLY = 26;

/**
 * Returns a function that accepts a connection on a non-blocking listening socket. The function
 * returns the connection's descriptor, or -1 if no connection can be accepted now.
 * @throws SystemCallError
 */
export function connectionAcceptor(): (listener: number) => number {
  const accept = new Library("accept4").call("int accept4(int, void *, void *, int)");
  return (listener) => accept(listener, null, null, SOCKET_FLAGS);
}

const F_DUPFD_CLOEXEC = 1030;

/**
 * Returns a function that duplicates a descriptor, or returns -1 if it cannot. Child processes do
 * not inherit the duplicate.
 * @throws SystemCallError
 */
export function descriptorDuplicator(): (descriptor: number) => number {
  const control = new Library("fcntl").call("int fcntl(int, int, long)");
  return (descriptor) => control(descriptor, F_DUPFD_CLOEXEC, 3);
}

const SIOCOUTQ = 0x5411;

/**
 * Returns a function that counts the bytes that a socket's peer has not acknowledged. The function
 * returns 0 if the socket does not report them.
 * @throws SystemCallError
 */
export function sendQueueReader(): (descriptor: number) => number {
  const control = new Library("ioctl").call("int ioctl(int, unsigned long, void *)");
  const result = new Int32Array(1);
  return (descriptor) => (control(descriptor, SIOCOUTQ, result) === 0 ? result[0]! : 0);
}

/**
 * Binds a socket with SO_REUSEPORT, so that other sockets of the same user can bind the same
 * address. The caller is responsible for listening on the returned descriptor and for closing it.
 * @throws SystemCallError
 */
export function bindSharedPort({ host, port, ipv6Only = false }: TcpAddress): number {
  const library = new Library("bind");
  const address = socketAddress(host, port);
  const family = address.length === 16 ? AF_INET : AF_INET6;
  const descriptor = library.call("int socket(int, int, int)")(family, STREAM_SOCKET, 0);
  if (descriptor < 0) throw library.failure("socket");
  const setOption = library.call("int setsockopt(int, int, int, const void *, uint32_t)");
  const on = Buffer.from(Int32Array.of(1).buffer);
  const isBound =
    setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, on, on.length) === 0 &&
    setOption(descriptor, SOL_SOCKET, SO_REUSEPORT, on, on.length) === 0 &&
    (!ipv6Only || setOption(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, on, on.length) === 0) &&
    library.call("int bind(int, const void *, uint32_t)")(descriptor, address, address.length) ===
      0;
  if (isBound) return descriptor;
  const error = library.failure(`listen tcp ${host}:${port}: bind`);
  library.call("int close(int)")(descriptor);
  throw error;
}

/**
 * Builds a sockaddr_in (16 bytes) or sockaddr_in6 (28 bytes). The family is in host byte order, and
 * the port and address are in network byte order.
 */
function socketAddress(host: string, port: number): Buffer {
  if (host !== "" && isIP(host) === 0)
    throw new SystemCallError(`bind: ${host} is not an IP address`);
  const isSix = host === "" || isIPv6(host);
  const bytes = Buffer.alloc(isSix ? 28 : 16);
  Buffer.from(Uint16Array.of(isSix ? AF_INET6 : AF_INET).buffer).copy(bytes);
  bytes.writeUInt16BE(port, 2);
  if (isSix) ipv6Bytes(host === "" ? "::" : host).copy(bytes, 8);
  else Buffer.from(host.split(".").map(Number)).copy(bytes, 4);
  return bytes;
}

function ipv6Bytes(host: string): Buffer {
  // URL accepts every IPv6 notation, including embedded IPv4, and normalizes the address to its
  // shortest form.
  const text = new URL(`http://[${host}]`).hostname.slice(1, -1);
  const [head = "", tail = ""] = text.split("::");
  const groups = (part: string): number[] =>
    part === "" ? [] : part.split(":").map((group) => Number.parseInt(group, 16));
  const last = groups(tail);
  const bytes = Buffer.alloc(16);
  for (const [i, group] of groups(head).entries()) bytes.writeUInt16BE(group, 2 * i);
  for (const [i, group] of last.entries()) bytes.writeUInt16BE(group, 16 - 2 * (last.length - i));
  return bytes;
}
