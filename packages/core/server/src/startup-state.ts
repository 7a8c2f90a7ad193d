/** The state that the steps of a startup pass to each other. */

import type { StopStack } from "@kvorum/base";
import type { GrpcRoutes } from "@kvorum/http2";
import type { Bootstrap } from "@kvorum/member";
import type { CachingResolver } from "@kvorum/net";
import type { Logger, MetricsRegistry } from "@kvorum/telemetry";
import type { Passwords } from "./auth/passwords.ts";
import type { TokenAuthority } from "./auth/signed-tokens.ts";
import type { TokenSharing } from "./auth/token-sharing.ts";
import type { ServerConfig } from "./config/server-config.ts";
import type { ExtensionRuntime } from "./extensions/extension-runtime.ts";
import type { HttpBuffers } from "./http/buffers/http-buffers.ts";
import type { RouteTable } from "./http/route-table.ts";
import type { ClientListener } from "./listeners/client-listener.ts";
import type { Listeners } from "./listeners/listeners.ts";
import type { IoThreads } from "./listeners/threads/io-threads.ts";
import type { createServerMetrics } from "./metrics/families.ts";
import type { GrpcMetrics } from "./metrics/grpc-metrics.ts";
import type { openMember } from "./open-member.ts";
import type { ServerDependencies } from "./server-dependencies.ts";
import type { Services } from "./services/index.ts";
import type { MemberTls } from "./tls/create-tls.ts";

/** The dependencies that are created before the member. */
export interface Foundation {
  readonly listeners: Listeners;
  /** Null without --io-threads. */
  readonly ioThreads: IoThreads | null;
  readonly tls: MemberTls;
  /** Resolves the host names of peers. */
  readonly names: CachingResolver;
  /** The token authority, or null if tokens are issued through the Raft log. */
  readonly tokens: TokenAuthority | null;
  readonly rootPassword: string | null;
  /** Null if the WAL provides the member's identity. */
  readonly bootstrap: Bootstrap | null;
}

/** What the steps of `serve` share. */
export interface Startup extends Foundation {
  readonly config: ServerConfig;
  readonly logger: Logger;
  readonly ports: ServerDependencies;
  readonly registry: MetricsRegistry;
  readonly metrics: ReturnType<typeof createServerMetrics>;
  readonly grpc: GrpcMetrics;
  readonly httpBuffers: HttpBuffers;
  readonly httpRoutes: RouteTable;
  readonly httpListeners: readonly ClientListener[];
  readonly extensions: ExtensionRuntime;
  readonly stops: { readonly streams: StopStack; readonly components: StopStack };
}

export type OpenedMember = Awaited<ReturnType<typeof openMember>>;

export interface Api {
  readonly routes: GrpcRoutes;
  readonly services: Services;
  readonly passwords: Passwords;
  readonly sharing: TokenSharing | null;
}
