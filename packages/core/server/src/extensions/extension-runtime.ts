/**
 * Loads the enabled extensions and connects them to the server. The server calls `start`, `attach`,
 * `setReady`, `beginShutdown` and `stop`, in that order. If no interceptor is registered, requests
 * bypass this class.
 */

import { setMaxListeners } from "node:events";
import type { LookupFunction } from "node:net";
import {
  assert,
  bytesToUtf8,
  type Clock,
  EMPTY_BYTES,
  MEMBER_REQUESTER,
  messageOf,
  type Timers,
} from "@kvorum/base";
import type { CallContext, GrpcRoutes } from "@kvorum/http2";
import { EntryTimes } from "@kvorum/member";
import type { MaintenanceRequest, MaintenanceResult, PeerRequests } from "@kvorum/peer";
import { GrpcStatus, RequestError } from "@kvorum/proto";
import type { SizeObserver } from "@kvorum/store";
import type { Counter, Gauge, Labelled, Logger, MetricsRegistry } from "@kvorum/telemetry";
import { ExtensionPeer } from "../auth/extension-peer.ts";
import type { Identity, Principal } from "../auth/identity.ts";
import type { Passwords } from "../auth/passwords.ts";
import type { GrpcMember, MemberEnvironment } from "../calls/grpc-member.ts";
import {
  LocalCall,
  LocalCallError,
  type LocalCallOrigin,
  type LocalStream,
} from "../calls/local-call.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { GatewayCall } from "../gateway/gateway-call.ts";
import type { DenialListener } from "../http/access-layer.ts";
import type { HttpBuffers } from "../http/buffers/http-buffers.ts";
import type { HttpExchange } from "../http/exchange.ts";
import type { HealthCheck } from "../http/health.ts";
import { plainError } from "../http/plain-response.ts";
import type { RouteHandler, RouteTable } from "../http/route-table.ts";
import type { MemberTls } from "../tls/create-tls.ts";
import { registerAdminCall } from "./admin-calls.ts";
import { CallRequest } from "./call-request.ts";
import type {
  Extension,
  ExtensionHost,
  ExtensionHttpHandler,
  ExtensionSettings,
} from "./extension.ts";
import { type ExtensionListenerOptions, listenHttp } from "./extension-listener.ts";
import { interceptRoutes, observeProposal } from "./intercepted-calls.ts";
import { interceptHandler } from "./intercepted-exchange.ts";
import { Interception, InterceptorChain } from "./interceptor-chain.ts";
import { type LocalCaller, ReplicaView } from "./replica-view.ts";
import { callerRejection } from "./route-access.ts";
import { settingsOf } from "./settings.ts";
import type { SharedKey } from "./shared-key.ts";
import { StatusExchange } from "./status-exchange.ts";
import { Supervisor } from "./supervisor.ts";

export interface ExtensionRuntimeOptions {
  readonly config: ServerConfig;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly httpBuffers: HttpBuffers;
  readonly lookup: LookupFunction;
  readonly registry: MetricsRegistry;
  readonly failures: Labelled<Counter>;
  readonly stopped: Labelled<Gauge>;
  readonly httpRoutes: RouteTable;
  readonly tls: ExtensionListenerOptions["tls"] & Pick<MemberTls, "expiries" | "extensionRules">;
  /** The connection limit of each listener. */
  readonly maxConnections: number;
}

interface Attached {
  readonly member: GrpcMember;
  readonly routes: GrpcRoutes;
  readonly replica: ReplicaView;
  readonly peerRequests: PeerRequests;
}

type Registration = (member: GrpcMember, routes: GrpcRoutes) => void;

export class ExtensionRuntime {
  readonly status: StatusExchange = new StatusExchange();
  /** The checks that extensions add to /readyz and /health. */
  readonly readinessChecks: HealthCheck[] = [];
  readonly #options: ExtensionRuntimeOptions;
  readonly #chain = new InterceptorChain();
  readonly #denialListeners: DenialListener[] = [];
  readonly #supervisors: Supervisor[] = [];
  readonly #startupChecks: (() => Promise<string | null>)[] = [];
  /** Registrations that are deferred until the member is open. */
  readonly #onAttach: Registration[] = [];
  readonly #stopping = new AbortController();
  readonly #provided = new Map<object, readonly unknown[]>();
  readonly #ready: Promise<void>;
  #needsPhases = false;
  #setReady = (): void => {};
  #attached: Attached | null = null;

  constructor(options: ExtensionRuntimeOptions) {
    this.#options = options;
    this.#ready = new Promise((resolve) => {
      this.#setReady = resolve;
    });
    // Every extension listens to the signal.
    setMaxListeners(0, this.#stopping.signal);
  }

  /** @throws Error if an extension fails to start. The message names the extension. */
  async start(extensions: readonly Extension[]): Promise<void> {
    for (const extension of extensions) {
      const settings = settingsOf(extension, this.#options.config);
      if (!extension.isEnabled(settings)) continue;
      try {
        const module = await extension.load();
        const host = this.#createHost(extension.name, settings);
        await module.start(host);
        this.#startupChecks.push(async () => (await module.checkBeforeServing?.(host)) ?? null);
      } catch (cause) {
        throw new Error(`${extension.name}: ${messageOf(cause)}`, { cause });
      }
    }
  }

  /** Resolves with the reason why an extension prevents this member from serving, or with null. */
  async checkBeforeServing(): Promise<string | null> {
    const reasons = await Promise.all(this.#startupChecks.map((check) => check()));
    return reasons.find((reason) => reason !== null) ?? null;
  }

  /** The hooks through which the member reports proposals. Empty if there is no interceptor. */
  proposalHooks(): Pick<MemberEnvironment, "entryTimes" | "wrapWaiter"> {
    if (this.#chain.isEmpty) return {};
    const entryTimes = this.#needsPhases ? new EntryTimes() : undefined;
    const applied = {
      times: entryTimes,
      index: () => this.#attached?.member.store.appliedIndex ?? 0,
    };
    return {
      ...(entryTimes === undefined ? {} : { entryTimes }),
      wrapWaiter: (call, waiter, nowMs) => observeProposal(call, waiter, nowMs, applied),
    };
  }

  /** Connects the extensions to the open member. Returns the routes that clients must use. */
  attach(
    member: GrpcMember,
    serviceRoutes: GrpcRoutes,
    passwords: Passwords,
    peerRequests: PeerRequests,
  ): GrpcRoutes {
    for (const register of this.#onAttach) register(member, serviceRoutes);
    const intercept = (call: CallContext) => {
      if (this.#chain.isIdle) return null;
      const { peer } = call;
      const remoteApi = call instanceof GatewayCall ? "gateway" : "grpc";
      const api = peer instanceof ExtensionPeer ? peer.api : remoteApi;
      const interception = new Interception();
      const request = new CallRequest(api, call, member.callers, interception);
      return this.#chain.run(request, interception) ? interception : null;
    };
    const routes = this.#chain.isEmpty ? serviceRoutes : interceptRoutes(serviceRoutes, intercept);
    const replica = new ReplicaView(member, passwords, (caller) => originOf(member, caller));
    this.#attached = { member, routes, replica, peerRequests };
    return routes;
  }

  /** Returns `handler` with the interceptors applied. */
  intercepted(
    api: string,
    handler: RouteHandler,
    principalOf: (exchange: HttpExchange) => Principal,
  ): RouteHandler {
    return interceptHandler(this.#chain, api, handler, principalOf);
  }

  readonly reportDenial: DenialListener = (exchange, rejection) => {
    const holds = this.#denialListeners.flatMap((listener) => listener(exchange, rejection) ?? []);
    return holds.length === 0 ? null : Promise.all(holds);
  };

  /** Runs a maintenance method for the `maintainMember` of a peer. */
  async maintainForPeer(
    { method, body, caller }: MaintenanceRequest,
    address: string,
    signal: AbortSignal,
  ): Promise<MaintenanceResult> {
    if (this.#attached === null || !this.status.isServing) {
      return { status: GrpcStatus.Unavailable, message: "the member is not serving clients" };
    }
    if (method === "RevokeToken") {
      return (
        (await this.#attached.replica.revokeToken(bytesToUtf8(body))) ?? { response: EMPTY_BYTES }
      );
    }
    if (method === "LeaseTimes") {
      const response = this.#attached.replica.leaseTimes(body);
      return response === null ? new RequestError("NotLeader") : { response };
    }
    const path = `/etcdserverpb.Maintenance/${method}`;
    // A sender with auth disabled has checked nothing, so this member decides about its caller.
    const identity: Identity =
      caller === undefined ? "system" : { ...caller, isPreauthorized: true };
    const origin = caller?.user === "" ? { address } : { identity, address };
    try {
      const call = this.#openCall("peer", this.#attached, path, origin);
      signal.addEventListener("abort", () => call.cancel("closed"));
      return { response: await call.unary(body) };
    } catch (error) {
      if (!(error instanceof LocalCallError)) throw error;
      return { status: error.status, message: error.message };
    }
  }

  setReady(): void {
    this.status.isServing = true;
    this.#setReady();
  }

  /** Signals tasks and long-lived responses to finish, so that they do not delay the shutdown. */
  beginShutdown(): void {
    this.status.isServing = false;
    this.#stopping.abort();
  }

  async stop(): Promise<void> {
    this.beginShutdown();
    await Promise.all(this.#supervisors.map((supervisor) => supervisor.stop()));
  }

  #createHost(name: string, settings: ExtensionSettings): ExtensionHost {
    const { clock, failures, httpRoutes, logger, lookup, registry, timers } = this.#options;
    const log = logger.named(name);
    const ready = this.#ready;
    const shuttingDown = this.#stopping.signal;
    const supervisor = new Supervisor({
      clock,
      timers,
      log,
      failures: failures.child(name),
      stopped: this.#options.stopped.child(name),
      onCorruption: (error) => this.#attached?.member.fail(error),
      ready,
      shuttingDown,
    });
    const { stopping } = supervisor;
    this.#supervisors.push(supervisor);
    const attached = () => {
      assert(this.#attached !== null, `extension ${name} used the member before it was ready`);
      return this.#attached;
    };
    const provided = <Value>(key: SharedKey<Value>) =>
      (this.#provided.get(key) ?? []) as readonly Value[];
    const onAttach = (register: Registration): void => {
      assert(this.#attached === null, `extension ${name} registered a handler after startup`);
      this.#onAttach.push(register);
    };
    return {
      ...settings,
      serveHttp: (pattern, handler, { access = "root", ...options } = {}) => {
        const { clientCertAuth } = settings.config.clientTls;
        const admitted: ExtensionHttpHandler = async (exchange, path, query) => {
          const rejection =
            access === "anyone"
              ? null
              : await callerRejection(exchange, access, attached().replica, clientCertAuth);
          if (rejection === null) return await handler(exchange, path, query);
          if (rejection.status === 401) exchange.setHeader("WWW-Authenticate", "Bearer");
          if (rejection.status !== 503) await this.reportDenial(exchange, rejection);
          plainError(exchange, rejection.status, rejection.text);
        };
        httpRoutes.add(pattern, guardHandler(admitted, pattern, supervisor), options);
      },
      serveHttpOn: (urls, handler) =>
        listenHttp(urls, guardHandler(handler, "listener", supervisor), {
          ...this.#options,
          log,
          supervisor,
          ready,
          stopping,
        }),
      addReadinessCheck: (run) => void this.readinessChecks.push({ name, run }),
      onHttpDenial: (listener) => void this.#denialListeners.push(listener),
      intercept: (interceptor, { needsPhases = false, isActive } = {}) => {
        this.#needsPhases ||= needsPhases;
        assert(this.#attached === null, `extension ${name} added an interceptor after startup`);
        this.#chain.add(interceptor, (error) => supervisor.report("interceptor", error), isActive);
      },
      serveAdminCall: (path, handler, { access = "root" } = {}) =>
        onAttach((member, routes) => registerAdminCall(routes, member, { path, access }, handler)),
      onApplied: (listener) =>
        onAttach(({ replica }) =>
          replica.appliedLog.listen((entry, outcome, isAutomatic) => {
            try {
              listener(entry, outcome, isAutomatic);
            } catch (error) {
              supervisor.report("applied entry", error);
            }
          }),
        ),
      observeSizes: (observer) =>
        onAttach(({ store }) => store.observeSizes(guardSizeObserver(observer, supervisor))),
      retainLog: (retention) => onAttach(({ replica }) => replica.appliedLog.retain(retention)),
      monitorCertificates: (flag, path) => this.#options.tls.expiries.addFile(flag, path),
      rejectCertificates: (source) => onAttach(() => this.#options.tls.extensionRules.add(source)),
      recheckConnections: () => this.#options.tls.extensionRules.recheck(),
      run: (task, work) => supervisor.run(task, work),
      runSliced: (job) => supervisor.runSliced(job),
      reportFailure: (source, error) => supervisor.report(source, error),
      onStop: (cleanup, timeoutMs) => supervisor.onStop(cleanup, timeoutMs),
      provide: (key, value) => {
        assert(this.#attached === null, `extension ${name} provided ${key.name} after startup`);
        this.#provided.set(key, [...provided(key), value]);
      },
      provided,
      openCall: (path, caller) => this.#openCall(name, attached(), path, caller),
      publishStatus: (read) =>
        this.status.publish(name, read, (error) => supervisor.report("status", error)),
      clusterStatus: () => this.status.cluster(attached().member, attached().peerRequests),
      maintainMember: ({ ID: id, peerURLs }, request, limits) =>
        attached().peerRequests.maintain(peerURLs, { id, ...request }, limits),
      get replica() {
        return attached().replica;
      },
      ready,
      stopping,
      shuttingDown,
      get failure() {
        return supervisor.failure;
      },
      httpBuffers: this.#options.httpBuffers,
      metrics: registry,
      log,
      clock,
      timers: supervisor.timers,
      lookup,
    };
  }

  #openCall(
    api: string,
    { member, routes }: Attached,
    path: string,
    caller: LocalCaller,
  ): LocalStream {
    const route = routes.find(path);
    if (route === undefined) {
      const { status, message } = routes.unknownPathFailure(path);
      throw new LocalCallError(status, message);
    }
    return new LocalCall(route, originOf(member, caller, api));
  }
}

function originOf(member: GrpcMember, caller: LocalCaller, api?: string): LocalCallOrigin {
  const { address = "local", admit, identity, maxResponseBytes, metadata = [] } = caller;
  const peer = new ExtensionPeer(address, api);
  if (identity !== undefined) member.callers.assign(peer, identity);
  return {
    peer,
    admit,
    hasCapacity: caller.hasCapacity,
    sender: caller.sender,
    requester: caller.sender ?? MEMBER_REQUESTER,
    maxResponseBytes,
    metadata: (name) => metadata.find(([key]) => key === name)?.[1],
  };
}

function guardHandler(
  handler: ExtensionHttpHandler,
  pattern: string,
  supervisor: Supervisor,
): RouteHandler {
  return (exchange, path, query) => {
    if (supervisor.failure !== null) return plainError(exchange, 503, supervisor.failure);
    const handle = async (): Promise<void> => await handler(exchange, path, query);
    handle().catch((error: unknown) => {
      supervisor.report(pattern, error);
      if (exchange.hasBegun) exchange.destroy();
      else plainError(exchange, 500, "500 Internal Server Error");
    });
  };
}

/** An exception during apply would stop the member. */
function guardSizeObserver(observer: SizeObserver, supervisor: Supervisor): SizeObserver {
  const guarded = <Result>(run: () => Result): Result | undefined => {
    if (supervisor.failure !== null) return undefined;
    try {
      return run();
    } catch (error) {
      supervisor.report("size observer", error);
      return undefined;
    }
  };
  return {
    covers: (key) => guarded(() => observer.covers(key)) ?? false,
    resized: (key, before, after) => guarded(() => observer.resized(key, before, after)),
    replaced: () => guarded(() => observer.replaced()),
  };
}
