/** The host and Node.js dependencies that every kind of startup needs. */

import { readFileSync } from "node:fs";
import { endianness } from "node:os";
import { defaultRouteAddress } from "@kvorum/base/host";
import { extensions } from "@kvorum/features";
import { systemClock, unreferencedTimers } from "@kvorum/http2";
import { type decideStart, goArchitecture } from "@kvorum/server";

export function processEnvironment(): Pick<
  Parameters<typeof decideStart>[0],
  "extensions" | "platform" | "clock" | "timers" | "readFile" | "defaultHost"
> {
  return {
    extensions,
    platform: {
      operatingSystem: process.platform,
      goArchitecture: goArchitecture(process.arch, endianness()),
      nodeVersion: process.version,
    },
    clock: systemClock,
    timers: unreferencedTimers,
    readFile: (path) => readFileSync(path),
    defaultHost: defaultRouteAddress,
  };
}
