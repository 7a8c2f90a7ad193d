import type { ExtensionHost } from "@kvorum/server/extension";
import { createPprof } from "./pprof.ts";

export function start(host: ExtensionHost): void {
  const handler = createPprof({ commandLine: process.argv.slice(1), timers: host.timers });
  // As in etcd, the profiles need no credentials.
  host.serveHttp("/debug/pprof/", handler, { access: "anyone" });
}
