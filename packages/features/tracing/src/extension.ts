import type { Extension } from "@kvorum/server/extension";

/** Sends OpenTelemetry traces to a collector. Enabled by etcd's `--enable-distributed-tracing`. */
export const tracing: Extension = {
  name: "tracing",
  flags: {},
  isEnabled: ({ config }) => config.tracing !== null,
  load: () => import("./start.ts"),
};
