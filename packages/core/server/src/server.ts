/**
 * A complete server: a member, its services and listeners, and their startup and shutdown order.
 * The etcd command runs one as a process. Tests and applications can embed one.
 *
 * Startup binds the ports first, so that a port conflict is detected before anything is written
 * locally or to a discovery service. The member then opens its storage and publishes itself, and
 * finally the held connections are served.
 *
 * Shutdown stops accepting new work, closes watches, lets in-flight requests finish, and then stops
 * the member.
 */

import { readFileSync, realpathSync } from "node:fs";
import { join, resolve } from "node:path";
import { messageOf, Scheduler, StopStack } from "@kvorum/base";
import { systemClock, unreferencedTimers } from "@kvorum/http2";
import { OutdatedRelease } from "@kvorum/member";
import { CachingResolver } from "@kvorum/net";
import { LMDB_FILE } from "@kvorum/storage";
import { type Logger, MetricsRegistry } from "@kvorum/telemetry";
import { bcryptAlgorithm, Passwords } from "./auth/passwords.ts";
import { signedTokenOptions, TokenOptionsError } from "./auth/signed-token-options.ts";
import { noTokens, SignedTokens, type TokenAuthority } from "./auth/signed-tokens.ts";
import { randomTokenPrefix } from "./auth/token-prefix.ts";
import { TokenSharing } from "./auth/token-sharing.ts";
import { enableAuthAtBootstrap, readRootPassword } from "./bootstrap-auth.ts";
import { defragmentAtBootstrap } from "./bootstrap-defragmentation.ts";
import type { GrpcMember } from "./calls/grpc-member.ts";
import { isTokenNeeded } from "./cluster/discovery.ts";
import { bootstrapOf, hasWal } from "./cluster/first-start.ts";
import { checkPeerAddresses } from "./cluster/peer-addresses.ts";
import { dataDirectoryRejection } from "./config/data-directory-kind.ts";
import type { ServerConfig } from "./config/server-config.ts";
import { logSettings } from "./config/settings-log.ts";
import { ExtensionRuntime } from "./extensions/extension-runtime.ts";
import { admitKeyOperation } from "./extensions/intercepted-exchange.ts";
import { clusterFinder } from "./extensions/membership-hooks.ts";
import { notFound } from "./http/plain-response.ts";
import { RouteTable } from "./http/route-table.ts";
import { createHttpBuffers } from "./http-servers.ts";
import { startInMemory } from "./in-memory.ts";
import { createListeners } from "./listeners/listeners.ts";
import { IoThreads } from "./listeners/threads/io-threads.ts";
import { createServerMetrics } from "./metrics/families.ts";
import { GrpcMetrics } from "./metrics/grpc-metrics.ts";
import { watchLoop } from "./metrics/loop-watch.ts";
import { linuxFiles, registerProcessMetrics } from "./metrics/process-metrics.ts";
import { monitorQueues } from "./metrics/queue-monitor.ts";
import { openMember } from "./open-member.ts";
import { lockMappedFile, SystemCallError } from "./process/c-library.ts";
import { PANIC_EXIT_CODE, StartRefused } from "./process/startup-error.ts";
import {
  createServers,
  maxClientConnections,
  routeClients,
  routePeers,
} from "./protocol-servers.ts";
import type { ServerDependencies } from "./server-dependencies.ts";
import { createServices } from "./services/index.ts";
import { shutDown } from "./shutdown.ts";
import type { Api, Foundation, OpenedMember, Startup } from "./startup-state.ts";
import { createTls, type MemberTls, type TlsPorts, TlsRejected } from "./tls/create-tls.ts";
import { probeOnlyTest } from "./v2/access.ts";
import { V2_ROUTES, V2Api } from "./v2/v2-api.ts";

/** If opening the member takes longer than this, health probes no longer wait for it. */
const LONG_STARTUP_MS = 500;

export interface RunningServer {
  readonly member: GrpcMember;
  /** The bound ports of --listen-client-urls, in order, with 0 for a Unix socket. */
  readonly clientPorts: readonly number[];
  /**
   * The gRPC methods and the HTTP patterns of the client listeners, for the permission test.
   * @internal
   */
  routes(): { readonly grpc: readonly string[]; readonly http: readonly string[] };
  /**
   * Resolves with the error that stopped the member. The error is MemberRemoved if the member was
   * removed from the cluster. The promise stays pending after a requested shutdown.
   */
  readonly failure: Promise<unknown>;
  /** Shuts down gracefully. Resolves when all data is on disk and every socket is closed. */
  stop(): Promise<void>;
}

/**
 * Opens the member and starts serving. Resolves once clients are being served.
 * @throws StartRefused (already logged), or the error from opening storage or binding a port.
 */
export async function startServer(
  config: ServerConfig,
  logger: Logger,
  ports: ServerDependencies = { clock: systemClock, timers: unreferencedTimers },
): Promise<RunningServer> {
  return config.inMemory
    ? await startInMemory(config, logger, ports, (adapted, own) => start(adapted, logger, own))
    : await start(config, logger, ports);
}

async function start(
  config: ServerConfig,
  logger: Logger,
  ports: ServerDependencies,
): Promise<RunningServer> {
  const rejection =
    ports.storage === undefined ? dataDirectoryRejection(resolve(config.dataDir), logger) : null;
  if (rejection !== null) {
    logger.fatal(rejection.text, { "data-dir": config.dataDir });
    throw new StartRefused(rejection.text, rejection.exitCode);
  }
  const isRestart = hasWal(config, ports);
  const { srvDomain } = config.discovery;
  const peerDomain = srvDomain === "" ? null : { name: srvDomain, isHostEnough: isRestart };
  const tls = await openTls(config, logger, { ...ports, peerDomain });
  const tokens = openTokens(config, logger, ports);
  const rootPassword = readRootPassword(config.rootPasswordFile, logger);
  logSettings(config, logger, isRestart);
  const names = new CachingResolver(ports);
  const ioThreads = createIoThreads(config, logger);
  const listeners = createListeners(config, tls, maxClientConnections(config), ioThreads);
  const listen = async (): Promise<void> => {
    for (const listener of listeners.all) await listener.listen();
  };
  try {
    ioThreads?.start();
    // If a discovery token is used, bind the ports first, so that a port conflict does not use up
    // the token. Otherwise, bind the ports after finding the cluster, because new members probe
    // each other at this stage. An unbound port refuses a probe immediately, whereas a bound port
    // would make the peer wait.
    const isBoundFirst = isTokenNeeded(config);
    if (isBoundFirst) await listen();
    const findCluster = await clusterFinder(ports.extensions ?? [], config, logger);
    const bootstrap = await bootstrapOf(config, logger, ports, { tls, names, findCluster });
    if (!isBoundFirst) await listen();
    return await serve(config, logger, ports, {
      listeners,
      ioThreads,
      tls,
      tokens,
      rootPassword,
      names,
      bootstrap,
    });
  } catch (error) {
    await Promise.all(listeners.all.map((listener) => listener.close()));
    await ioThreads?.close();
    throw error;
  }
}

/** @throws StartRefused, logged */
function createIoThreads(config: ServerConfig, logger: Logger): IoThreads | null {
  try {
    return config.ioThreads === 0 ? null : new IoThreads(config.ioThreads);
  } catch (error) {
    if (!(error instanceof SystemCallError)) throw error;
    const message = `--io-threads: ${error.message}`;
    logger.fatal("failed to start I/O threads", { error: message });
    throw new StartRefused(message);
  }
}

const REPLAY_POLL_MS = 20;

/** Waits until the entries that are known to be committed are applied. Unlike `started`, it needs no quorum. */
async function logReplayed(
  member: GrpcMember,
  started: Promise<void>,
  { timers }: ServerDependencies,
): Promise<void> {
  const { committedIndex } = member.replica.status;
  while (member.store.appliedIndex < committedIndex) {
    const delay = new Promise((resolve) => timers.after(REPLAY_POLL_MS, () => resolve("pending")));
    if ((await Promise.race([started, delay])) !== "pending") return;
  }
}

/**
 * Locks the store in memory.
 * @throws StartRefused, after logging the error
 */
function lockStore({ replica: { disk } }: GrpcMember, logger: Logger): void {
  try {
    lockMappedFile(realpathSync(join(disk.directory.snapDirectory, LMDB_FILE)));
  } catch (error) {
    if (!(error instanceof SystemCallError)) throw error;
    const message = `--memory-mlock: ${error.message}`;
    logger.fatal("failed to lock memory", { error: message });
    throw new StartRefused(message);
  }
}

/** @throws StartRefused, after logging the error in etcd's format */
async function openTls(config: ServerConfig, logger: Logger, ports: TlsPorts): Promise<MemberTls> {
  try {
    return await createTls(config, logger, ports);
  } catch (error) {
    if (!(error instanceof TlsRejected)) throw error;
    const { logMessage, message } = error;
    if (logMessage === "listener failed") {
      logger.error("setting up serving from embedded etcd failed.", { error: message });
    }
    logger.fatal(logMessage, { error: message });
    throw new StartRefused(message);
  }
}

/** @throws StartRefused, logged */
function openTokens(
  config: ServerConfig,
  logger: Logger,
  { clock }: ServerDependencies,
): TokenAuthority | null {
  if (config.authToken === "") return noTokens;
  try {
    const options = signedTokenOptions(config.authToken, readFileSync, config.authTokenTtlSeconds);
    return options === null ? null : new SignedTokens({ ...options, wallMs: () => clock.wallMs() });
  } catch (error) {
    if (!(error instanceof TokenOptionsError)) throw error;
    logger.error("problem loading JWT options", { error: error.reason });
    logger.fatal("failed to load JWT keys", { error: `${error.message}: ${error.reason}` });
    throw new StartRefused(error.message);
  }
}

async function serve(
  config: ServerConfig,
  logger: Logger,
  ports: ServerDependencies,
  foundation: Foundation,
): Promise<RunningServer> {
  const startup = prepareStartup(config, logger, ports, foundation);
  const { listeners, rootPassword, extensions, httpRoutes, stops } = startup;
  const ended = failureReport();
  try {
    const opened = await openWithExtensions(startup, ended.report);
    const { member } = opened;
    const { ioThreads } = foundation;
    if (ioThreads !== null) {
      void ioThreads.failure.then((error) => member.fail(error));
      stops.components.defer(() => ioThreads.close());
    }
    const api = createApi(startup, opened);
    const { routes, sharing } = api;
    if (config.enableV2) addV2Api(startup, member, api.passwords);
    const { http2, edges } = createServers(startup, opened, api);
    await member.replica.checkBeforeJoining();
    // Serve peers first, because the cluster may need this member to form a quorum before clients
    // can be served.
    routePeers(logger, listeners, edges);
    await prepareStore(startup, member);
    await joinCluster(startup, member);
    await checkExtensions(extensions, logger);
    await sharing?.start();
    if (rootPassword !== null) {
      await enableAuthAtBootstrap(member, rootPassword, { routes, logger, timers: ports.timers });
    }
    routeClients(logger, listeners, http2, edges);
    extensions.setReady();
    const onFullCollection = (): void => startup.metrics.fullCollections.increment();
    stops.components.defer(
      watchLoop(member.replica.loopHolds, { ...ports, files: linuxFiles, onFullCollection }),
    );
    const { timers } = ports;
    const parts = { config, logger, timers, listeners, http2, edges, member, extensions, stops };
    let stopped: Promise<void> | null = null;
    return {
      member,
      clientPorts: listeners.clientPorts(),
      routes: () => ({
        grpc: [...routes.all()].map(({ path }) => path),
        http: httpRoutes.patterns,
      }),
      failure: ended.failure,
      stop: () => (stopped ??= shutDown(parts)),
    };
  } catch (error) {
    await extensions.stop();
    await stops.components.runAsync();
    if (error instanceof OutdatedRelease) throw new StartRefused(error.message, PANIC_EXIT_CODE);
    throw error;
  }
}

function prepareStartup(
  config: ServerConfig,
  logger: Logger,
  ports: ServerDependencies,
  foundation: Foundation,
): Startup {
  const { listeners, names, tls } = foundation;
  const registry = new MetricsRegistry();
  const metrics = createServerMetrics(registry);
  const grpc = new GrpcMetrics(registry, { extensive: config.extensiveMetrics });
  registerProcessMetrics(registry);
  const httpRoutes = new RouteTable();
  const httpBuffers = createHttpBuffers({ ...ports, config, metrics, log: logger });
  const extensions = new ExtensionRuntime({
    httpBuffers,
    config,
    logger,
    clock: ports.clock,
    timers: ports.timers,
    lookup: names.lookup,
    registry,
    failures: metrics.extensionFailures,
    stopped: metrics.extensionStopped,
    tls,
    maxConnections: maxClientConnections(config),
    httpRoutes,
  });
  return {
    httpBuffers,
    ...foundation,
    config,
    logger,
    ports,
    registry,
    metrics,
    grpc,
    httpRoutes,
    extensions,
    httpListeners: listeners.clientHttp.length > 0 ? listeners.clientHttp : listeners.client,
    stops: { streams: new StopStack(), components: new StopStack() },
  };
}

async function openWithExtensions(
  startup: Startup,
  report: (error: unknown) => void,
): Promise<OpenedMember> {
  const { config, logger, ports, listeners, httpListeners, extensions, stops } = startup;
  const { metrics, bootstrap, tls, tokens, names } = startup;
  const longStartup = ports.timers.after(LONG_STARTUP_MS, () => {
    for (const listener of [...httpListeners, ...listeners.metrics]) listener.serveProbes();
  });
  try {
    await startExtensions(extensions, logger, ports);
    return await openMember(config, logger, ports, {
      metrics,
      bootstrap,
      tls,
      tokens,
      names,
      proposalHooks: extensions.proposalHooks(),
      stops: stops.components,
      report,
    });
  } finally {
    longStartup.cancel();
  }
}

/** Creates the gRPC services, and attaches the extensions to them. */
function createApi(startup: Startup, { member, peerRequests }: OpenedMember): Api {
  const { config, logger, ports, tls, tokens, registry, metrics, extensions, stops } = startup;
  const sharing = TokenSharing.open(config.authTokenSharing && tokens === null, {
    ...ports,
    config,
    logger,
    member: member.replica,
    requests: peerRequests,
  });
  if (sharing !== null) member.callers.sharing = stops.components.use(sharing);
  const passwords = new Passwords(bcryptAlgorithm({ cost: config.bcryptCost }), ports);
  monitorQueues(
    {
      client_handshakes: tls.client?.starts.queue,
      peer_handshakes: tls.peer?.starts.queue,
      passwords: passwords.queue,
      large_reads: member.replica.largeReads.queue,
    },
    { registry, metrics, logger, clock: ports.clock },
  );
  const services = createServices(member, {
    timers: ports.timers,
    electionTimeoutMs: config.electionTimeoutMs,
    stopsOnDefrag: config.featureGates.StopGRPCServiceOnDefrag,
    progressNotifyIntervalMs: config.watchProgressNotifyIntervalMs,
    rechecksWatches: config.authRecheckWatches,
    jitter: Math.random,
    passwords,
    tokenPrefix: randomTokenPrefix,
    tokens,
    runSliced: (job, done, failed) => member.replica.jobs.run(job, done, failed),
  });
  stops.components.use(services);
  stops.streams.defer(() => services.endStreams());
  const routes = extensions.attach(member, services.routes, passwords, peerRequests);
  return { routes, services, passwords, sharing };
}

function addV2Api(startup: Startup, member: GrpcMember, passwords: Passwords): void {
  const { config, logger, ports, extensions, httpRoutes, stops } = startup;
  const v2 = new V2Api({
    member,
    name: config.name,
    appends: member.replica.appends,
    leaderSinceMs: () => member.replica.leaderSinceMs,
    httpBuffers: startup.httpBuffers,
    admit: admitKeyOperation,
    passwords,
    logger,
    timers: ports.timers,
    scheduler: Scheduler.of(ports),
    trustsCertificates: config.clientTls.clientCertAuth,
    isV2Explicit: config.isV2Explicit,
    rechecksWatches: config.authRecheckWatches,
    isProbeOnly: probeOnlyTest(config),
  });
  stops.streams.defer(() => v2.close());
  const handler = extensions.intercepted(
    "v2",
    (...request) => v2.handle(...request),
    (exchange) => v2.principalOf(exchange),
  );
  for (const pattern of V2_ROUTES) httpRoutes.add(pattern, handler);
  // etcd redirects other prefixes to add the trailing slash, but does not redirect `/v2` to
  // `/v2/`.
  httpRoutes.add("/v2", notFound);
}

/** Defragments and locks the store, if the flags say so. @throws StartRefused, logged */
async function prepareStore({ config, logger }: Startup, member: GrpcMember): Promise<void> {
  const thresholdMegabytes = config.bootstrapDefragThresholdMegabytes;
  await defragmentAtBootstrap(member, { thresholdMegabytes, logger });
  if (config.memoryMlock) lockStore(member, logger);
}

/** Starts the member, and resolves once it has published itself through a quorum. */
async function joinCluster(startup: Startup, member: GrpcMember): Promise<void> {
  const { config, logger, ports, httpListeners } = startup;
  const started = member.start();
  if (!member.replica.leadership.hasLeader) ports.awaitingLeader?.();
  // After a crash, a `member update` may be only in the log.
  await logReplayed(member, started, ports);
  const mismatch = checkPeerAddresses(
    config,
    member.replica.disk.memberId,
    member.store.members.list,
    logger,
  );
  // Without a quorum, nothing else is served on these ports, so the doctor could not find the cause.
  if (mismatch !== null)
    for (const listener of httpListeners)
      listener.serveProbes(`[-]peer_urls failed: ${mismatch}\n`);
  await started;
}

/** @throws StartRefused, logged */
async function startExtensions(
  runtime: ExtensionRuntime,
  logger: Logger,
  { extensions = [] }: ServerDependencies,
): Promise<void> {
  try {
    await runtime.start(extensions);
  } catch (error) {
    const message = messageOf(error);
    logger.fatal("failed to start extension", { error: message });
    throw new StartRefused(message);
  }
}

/** @throws StartRefused, logged */
async function checkExtensions(runtime: ExtensionRuntime, logger: Logger): Promise<void> {
  const reason = await runtime.checkBeforeServing();
  if (reason === null) return;
  logger.fatal("failed to start etcd", { error: reason });
  throw new StartRefused(reason);
}

function failureReport(): { failure: Promise<unknown>; report: (error: unknown) => void } {
  let report: (error: unknown) => void = () => {};
  const failure = new Promise<unknown>((resolveFailure) => {
    report = resolveFailure;
  });
  return { failure, report };
}
