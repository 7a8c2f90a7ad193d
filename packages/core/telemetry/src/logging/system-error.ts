/** Formats system errors with Go's messages, because operators search for those. */

import { getSystemErrorMap } from "node:util";

/** Error codes for which Go's message differs from Node's. */
const goWords: { readonly [code: string]: string } = {
  EADDRNOTAVAIL: "cannot assign requested address",
  EISDIR: "is a directory",
};

/**
 * Formats a system error as Go does, such as `open nosuch.yml: no such file or directory` or
 * `listen tcp 127.0.0.1:2379: bind: address already in use`. For other errors, returns the message.
 */
export function goErrorText(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code, errno, syscall, path, address, port } = error as NodeJS.ErrnoException & {
    readonly address?: string;
    readonly port?: number;
  };
  if (errno === undefined || syscall === undefined) return error.message;
  const text = goWords[code ?? ""] ?? getSystemErrorMap().get(errno)?.[1] ?? error.message;
  if (syscall === "listen" && address !== undefined) {
    const host = address.includes(":") ? `[${address}]` : address;
    return port === undefined || port < 0
      ? `listen unix ${address}: bind: ${text}`
      : `listen tcp ${host}:${port}: bind: ${text}`;
  }
  return path === undefined ? `${syscall}: ${text}` : `${syscall} ${path}: ${text}`;
}
