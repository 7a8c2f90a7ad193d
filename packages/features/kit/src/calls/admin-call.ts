/** Calls a method that an extension has registered with `serveAdminCall`. */

import { bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import type { Method } from "@kvorum/transport";

/**
 * Returns a method for `etcd.client.unary`. If the extension is off, or the member is Go etcd, the
 * call fails with the status Unimplemented.
 */
export function adminMethod<Response>(
  path: string,
  kind: "read" | "write",
): Method<object, Response> {
  return {
    path,
    kind,
    encode: (request) => utf8ToBytes(JSON.stringify(request)),
    decode: (bytes) => JSON.parse(bytesToUtf8(bytes)),
  };
}
