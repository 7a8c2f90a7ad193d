/**
 * API for embedding a complete server in another Node.js application. Experimental: the settings
 * mirror the flags (`ServerConfig`), and their structure may still change.
 */

export { Logger } from "@kvorum/telemetry";
export { type ClientListeners, openClientListeners } from "./client-listeners.ts";
export type { Discover, DiscoveredCluster, DiscoveryPorts } from "./cluster/discovery.ts";
export { newBootstrap } from "./cluster/founding.ts";
export { decideStart, type StartDecision } from "./command/start-command.ts";
export { DEFAULT_NICENESS } from "./config/flags.ts";
export type { ServerConfig } from "./config/server-config.ts";
export { parseServerUrl } from "./config/server-url.ts";
export { afterRemoval, startOrReplace } from "./extensions/membership-hooks.ts";
export { Gateway } from "./gateway/gateway.ts";
export { accessDenial, currentPath } from "./http/access-layer.ts";
export { BrowserGuard } from "./http/browser-guard.ts";
export type { HttpExchange } from "./http/exchange.ts";
export { HttpEndpoint } from "./http/http-endpoint.ts";
export { Http2Exchange } from "./http/http2-exchange.ts";
export { NodeExchange } from "./http/node-exchange.ts";
export { plainError } from "./http/plain-response.ts";
export { ClientListener } from "./listeners/client-listener.ts";
export { UNLIMITED_HEAP } from "./memory/heap-budget.ts";
export { cgroupMemoryLimit, processMemoryLimit } from "./memory/memory-limit.ts";
export { nodeOptions, processHeap, v8FlagValue } from "./memory/process-heap.ts";
export { registerProcessMetrics } from "./metrics/process-metrics.ts";
export {
  allocatorTrimmer,
  exitImmediately,
  shortenTimeSlice,
} from "./process/c-library.ts";
export { PANIC_EXIT_CODE, StartRefused } from "./process/startup-error.ts";
export { goArchitecture, type Platform, versionText } from "./process/version.ts";
export { type RunningServer, startServer } from "./server.ts";
export type { ServerDependencies } from "./server-dependencies.ts";
export { createTls } from "./tls/create-tls.ts";
