import type { Extension } from "@kvorum/server/extension";

/** Serves CPU profiles under /debug/pprof/. Enabled by etcd's `--enable-pprof` or `--log-level=debug`. */
export const pprof: Extension = {
  name: "pprof",
  flags: {},
  isEnabled: ({ config }) => config.enablePprof,
  load: () => import("./start.ts"),
};
