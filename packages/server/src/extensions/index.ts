/** `@kvorum/server/extension`: everything that an extension may import from the server. */

export type { Identity } from "../auth/callers.ts";
export { type FlagSpec, type FlagTable, flag } from "../config/flags.ts";
export type { ServerConfig } from "../config/server-config.ts";
export type { HttpExchange } from "../http/exchange.ts";
export { isGet, plainError } from "../http/plain-answer.ts";
export type { RouteHandler } from "../http/route-table.ts";
export type { LocalCallError, LocalStream } from "../services/local-call.ts";
export type {
  Extension,
  ExtensionHost,
  ExtensionModule,
  ExtensionSettings,
  LocalCaller,
  ReplicaView,
} from "./extension.ts";
export type {
  InterceptedRequest,
  Interceptor,
  RequestObserver,
  RequestOutcome,
  SettledProposal,
} from "./interceptor.ts";
export { flagsOf } from "./settings.ts";
