import { type HttpProxy, ProxySettingError, proxyFor } from "@kvorum/net";
import { BackupError } from "../errors.ts";
import type { Environment } from "./location.ts";

/** Returns null for a direct connection. @throws BackupError if HTTPS_PROXY is unusable. */
export function backupProxyFor(url: string, environment: Environment): HttpProxy | null {
  try {
    return proxyFor(url, environment);
  } catch (error) {
    throw error instanceof ProxySettingError ? new BackupError(error.message) : error;
  }
}
