/**
 * The interface between the server and its optional features. The server never imports an
 * extension: the `etcd` command, `kvorum/server` and the test server pass them in.
 * See packages/features/kit/README.md.
 */

import type { LookupFunction } from "node:net";
import type { Clock, Timers } from "@kvorum/base";
import type { AppliedListener } from "@kvorum/member";
import type { MaintenanceRequest, MaintenanceResult } from "@kvorum/peer";
import type { etcdserverpb } from "@kvorum/proto";
import type { LogRetention } from "@kvorum/storage";
import type { SizeObserver } from "@kvorum/store";
import type { Logger, MetricsRegistry } from "@kvorum/telemetry";
import type { LocalStream } from "../calls/local-call.ts";
import type { FoundCluster } from "../cluster/bootstrap.ts";
import type { FindClusterDependencies } from "../cluster/first-start.ts";
import type { FlagTable, FlagValues } from "../config/flags.ts";
import type { ServerConfig } from "../config/server-config.ts";
import type { ServerUrl } from "../config/server-url.ts";
import type { DenialListener } from "../http/access-layer.ts";
import type { HttpBuffers } from "../http/buffers/http-buffers.ts";
import type { HttpExchange } from "../http/exchange.ts";
import type { RouteOptions } from "../http/route-table.ts";
import type { CertificateRuleSource } from "../tls/certificate-rules.ts";
import type { AdminCallHandler } from "./admin-calls.ts";
import type { Interceptor } from "./interceptor.ts";
import type { LocalCaller, ReplicaView } from "./replica-view.ts";
import type { RouteAccess } from "./route-access.ts";
import type { SharedKey } from "./shared-key.ts";
import type { MemberReport } from "./status-exchange.ts";

/** Describes an extension. This part is always loaded, so it must be small. */
export interface Extension<Flags extends FlagTable = FlagTable> {
  /** Appears in logs, in metric labels and as the `api` of the extension's requests. */
  readonly name: string;
  /** Merged into the command line, `--help`, the `ETCD_*` variables and the configuration file. */
  readonly flags: Flags;
  /** Whether the module has hooks that run while the member is closed, and must be loaded early. */
  readonly hasMembershipHooks?: boolean;
  /**
   * Returns an error message if the settings are invalid, or null if they are valid. An error
   * prevents startup.
   */
  validate?(settings: ExtensionSettings<Flags>): string | null;
  isEnabled(settings: ExtensionSettings<Flags>): boolean;
  /** Returns the implementation, usually by importing it. Called only if the extension is enabled. */
  load(): Promise<ExtensionModule<Flags>>;
}

export interface ExtensionModule<Flags extends FlagTable = FlagTable> {
  /**
   * Registers the extension's routes, interceptors, tasks and metrics. Runs before the member
   * opens its data directory; an exception prevents startup.
   */
  start(host: ExtensionHost<Flags>): void | Promise<void>;
  /**
   * Runs when `host.replica` is available, just before the member serves clients. Resolves with the
   * reason why the member must exit instead, or with null.
   */
  checkBeforeServing?(host: ExtensionHost<Flags>): Promise<string | null>;
  /**
   * Determines the cluster of a member that has no data, in place of `--initial-cluster`. Runs
   * before the ports are bound; an exception prevents startup.
   */
  findCluster?(host: FirstStartHost<Flags>): Promise<FoundCluster>;
  /**
   * Called by the `etcd` command after this member has been removed from the cluster and has
   * stopped.
   */
  afterRemoval?(settings: ExtensionSettings<Flags>, log: Logger): void;
  /**
   * Called by the `etcd` command before startup, and again if startup finds corruption. Resolves with
   * whether the data was moved away, so that the member can start without it. An exception prevents
   * startup.
   */
  replaceDamaged?(host: DamageHost<Flags>): Promise<boolean>;
}

export interface DamageHost<Flags extends FlagTable = FlagTable>
  extends ExtensionSettings<Flags>,
    Pick<FindClusterDependencies, "clock" | "timers"> {
  readonly log: Logger;
  /** Null before the first attempt to start. */
  readonly corruption: Error | null;
}

export interface FirstStartHost<Flags extends FlagTable = FlagTable>
  extends ExtensionSettings<Flags>,
    FindClusterDependencies {
  readonly log: Logger;
}

export interface ExtensionSettings<Flags extends FlagTable = FlagTable> {
  /** The values of the extension's own flags. */
  readonly flags: FlagValues<Flags>;
  /** Whether the user set one of the extension's flags, as opposed to leaving its default. */
  isSet(flag: keyof Flags & string): boolean;
  /** The settings of the server, including the flags that etcd defines. */
  readonly config: ServerConfig;
}

export interface ExtensionHost<Flags extends FlagTable = FlagTable>
  extends ExtensionSettings<Flags> {
  /**
   * Serves HTTP requests on the client listeners. `pattern` is an exact path, or a prefix that ends
   * with a slash. While auth is enabled, the caller needs the root role unless `access` allows
   * more. If the handler throws or rejects, the response status is 500.
   */
  serveHttp(
    pattern: string,
    handler: ExtensionHttpHandler,
    options?: RouteOptions & { readonly access?: RouteAccess },
  ): void;
  /**
   * Binds `urls` and serves every path on them with `handler`, using the TLS settings of the client
   * port. Await this method in `start`, so that an unusable URL prevents startup.
   */
  serveHttpOn(urls: readonly ServerUrl[], handler: ExtensionHttpHandler): Promise<void>;
  /** The memory for requests and responses, which all HTTP APIs of the member share. */
  readonly httpBuffers: HttpBuffers;
  /**
   * Serves a unary gRPC method with JSON messages, such as `/kvorum.Backup/Status`. If auth is
   * enabled, the caller needs the root role, unless `access` is `user`. Must be called in `start`.
   */
  serveAdminCall(
    path: string,
    handler: AdminCallHandler,
    options?: { readonly access?: "root" | "user" },
  ): void;
  /**
   * Adds an interceptor for every client request: gRPC, the gateway, v2 and extensions.
   * `needsPhases` makes the member time each Raft entry, for `SettledProposal.phases`. While
   * `isActive` returns false, the member may skip the interceptor, which then costs nothing.
   */
  intercept(
    interceptor: Interceptor,
    options?: { readonly needsPhases?: boolean; readonly isActive?: () => boolean },
  ): void;
  /**
   * Registers a listener for the requests on the client listeners that are denied before they reach
   * an API or a handler. The listener must not throw.
   */
  onHttpDenial(listener: DenialListener): void;
  /**
   * Adds a check with the extension's name to `/readyz`, and to `/health` unless it is serializable.
   * `check` returns null if it passes, or the reason for the failure.
   */
  addReadinessCheck(check: () => string | null): void;
  /**
   * Registers a listener for each entry that this member applies. This includes writes made through
   * other members, and entries that are applied again after a crash. Call it in `start`.
   */
  onApplied(listener: AppliedListener): void;
  /**
   * Reports each change to the size of the keys that `observer` covers, while the entry is applied.
   * Only one extension may call it, in `start`.
   */
  observeSizes(observer: SizeObserver): void;
  /**
   * Prevents WAL segments from being deleted while the extension still needs to read them from
   * `replica.directories.wal`. Must be called in `start`.
   */
  retainLog(retention: LogRetention): void;
  /** Adds the certificates in a flag's PEM file to the expiry metric. An empty path is ignored. */
  monitorCertificates(flag: string, path: string): void;
  /**
   * Adds a rule for the certificates on every TLS listener, and for those of dialed peers. Open
   * connections are checked within a second of a change. `source` runs for each handshake, may read
   * `replica`, and must not throw. Must be called in `start`.
   */
  rejectCertificates(source: CertificateRuleSource): void;
  /** Checks the open TLS connections now, and resolves once the rejected ones are closed. */
  recheckConnections(): Promise<void>;
  /**
   * Runs a background task once the member serves clients. If the task rejects, it is restarted
   * with exponential backoff. The task must return promptly when `stopping` is aborted.
   */
  run(name: string, task: () => Promise<void>): void;
  /** Runs a long computation within the member's shared time budget. The job yields after each short step. */
  runSliced<Result>(job: Iterator<unknown, Result>): Promise<Result>;
  /** Logs and counts an exception that the extension caught in one of its own callbacks. */
  reportFailure(source: string, error: unknown): void;
  /**
   * Registers cleanup that runs after the last client request and before the member stops. Shutdown
   * waits for it for at most `timeoutMs`, by default 3 s.
   */
  onStop(cleanup: () => void | Promise<void>, timeoutMs?: number): void;
  /** Offers a value to the other extensions of this member. Call it from `start`. */
  provide<Value>(key: SharedKey<Value>, value: Value): void;
  /**
   * Returns the values that were provided for `key`. The list is complete once `ready` has
   * resolved.
   */
  provided<Value>(key: SharedKey<Value>): readonly Value[];

  /**
   * Opens a gRPC call to this member without a socket. The call passes the same interceptors and
   * checks as a call from the network. Available once `ready` has resolved.
   */
  openCall(path: string, caller: LocalCaller): LocalStream;
  /**
   * Publishes a JSON section of at most 8 KiB under the extension's name in `GET /kvorum/status`.
   * Anyone with access to the peer port can read the section, so it must not contain keys, values,
   * user names or credentials. `read` runs for each request and must be cheap.
   */
  publishStatus(read: () => object): void;
  /** Fetches the status of every member, including this one, within 2 s. Available once `ready` has resolved. */
  clusterStatus(): Promise<MemberReport[]>;
  /**
   * Runs a maintenance method on another member, over the peer connection. That member trusts the
   * request's `caller`, so first check that the caller has the root role.
   * @throws PeerRequestError if the member is unreachable, or does not accept the request
   */
  maintainMember(
    member: etcdserverpb.Member,
    request: MaintenanceRequest,
    limits: { readonly timeoutMs: number; readonly signal?: AbortSignal },
  ): Promise<MaintenanceResult>;
  /**
   * A view of the local member's state. It is available once `ready` has resolved, and therefore in
   * every route, interceptor and task.
   */
  readonly replica: ReplicaView;
  /** Resolves when the member serves clients. Stays pending if startup fails. */
  readonly ready: Promise<void>;
  /** Aborted when shutdown starts, or when a failed `assertFeature` stops the extension. */
  readonly stopping: AbortSignal;
  /** Aborted only when shutdown starts. For tasks that must continue after a failed assertion. */
  readonly shuttingDown: AbortSignal;
  /** An error message for clients if a failed assertion has stopped the extension, or null. */
  readonly failure: string | null;

  readonly metrics: MetricsRegistry;
  readonly log: Logger;
  readonly clock: Clock;
  /**
   * Timers for the extension. An exception in a timer callback is logged and counted, and does not
   * stop the member.
   */
  readonly timers: Timers;
  /** Resolves host names through the member's DNS cache. */
  readonly lookup: LookupFunction;
}

export type ExtensionHttpHandler = (
  exchange: HttpExchange,
  path: string,
  query: string,
) => void | Promise<void>;
