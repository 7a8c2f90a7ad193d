/**
 * A connector that re-reads certificates for each connection, so that they can be rotated at
 * runtime.
 */

import { isDeepStrictEqual } from "node:util";
import type { Connect } from "./channel.ts";
import { type ConnectorOptions, grpcConnector, type TlsOptions } from "./grpc-connector.ts";

/** Reads the TLS files. If it throws, the connection fails with that error. */
export type ReadTls = () => TlsOptions;

/** @param readTls - null for plaintext */
export function renewingConnector(
  readTls: ReadTls | null,
  options: Omit<ConnectorOptions, "tls"> = {},
): Connect {
  if (readTls === null) return grpcConnector({ ...options, tls: null });
  let tls: TlsOptions | null = null;
  let connect: Connect;
  return async (endpoint) => {
    const now = readTls();
    if (!isDeepStrictEqual(now, tls)) {
      tls = now;
      connect = grpcConnector({ ...options, tls });
    }
    return await connect(endpoint);
  };
}
