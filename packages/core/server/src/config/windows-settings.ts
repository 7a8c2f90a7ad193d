/** What a member cannot do on Windows. docs/reference/platforms.md. */

import type { Settings } from "./flags.ts";

export const WINDOWS_WARNING =
  "members on Windows are supported for development only; data survives a crash of the process, but power loss is untested";

const URL_FLAGS = [
  "listen-client-urls",
  "listen-client-http-urls",
  "listen-peer-urls",
  "listen-metrics-urls",
  "advertise-client-urls",
  "initial-advertise-peer-urls",
] as const;

/** Returns the reason why the settings cannot work on Windows, or null. */
export function windowsRejection(settings: Settings): string | null {
  for (const flag of URL_FLAGS) {
    const url = settings[flag].find(({ scheme }) => scheme === "unix" || scheme === "unixs");
    if (url !== undefined) {
      return `--${flag}: Unix sockets are not supported on Windows (${url.text})`;
    }
  }
  for (const flag of ["socket-reuse-port", "memory-mlock", "io-threads"] as const) {
    if (settings[flag]) return `--${flag} is not supported on Windows`;
  }
  return null;
}
