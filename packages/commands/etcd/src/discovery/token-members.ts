/**
 * v3 discovery, as in etcd 3.6 and later. Members register under a token in another cluster:
 *
 *   /_etcd/registry/<token>/_config/size     initial cluster size, set by the operator
 *   /_etcd/registry/<token>/members/<id>     `name=url,name=url` of one initial member
 *
 * The first `size` registrations, by create revision, form the cluster. Later members are rejected
 * because the token is already used.
 */

import { setTimeout as pause } from "node:timers/promises";
import { backoff, prefixEnd, utf8ToBytes } from "@kvorum/base";
import { defaultCas, watchTlsFiles } from "@kvorum/net";
import { GrpcStatus } from "@kvorum/proto";
import { type DiscoveredCluster, newBootstrap } from "@kvorum/server";
import type { Logger } from "@kvorum/telemetry";
import {
  Client,
  ClientError,
  type Credentials,
  EndpointError,
  grpcConnector,
  kv,
  type TlsOptions,
  WatchConnection,
} from "@kvorum/transport";
import {
  admittedMembers,
  type Config,
  DiscoveryError,
  hasSlot,
  type InitialMembers,
  logWaiting,
  parseSize,
} from "./registry.ts";

const REGISTRY = "/_etcd/registry";
const FIRST_PAUSE_MS = 1000;
const LONGEST_PAUSE_MS = 16_000;
/** Status codes that indicate that the service is unreachable. */
const AWAY: ReadonlySet<number> = new Set([GrpcStatus.Unavailable, GrpcStatus.DeadlineExceeded]);
const text = new TextDecoder();

/** Returns null if discovery fails, after logging the reason as etcd does. */
export async function membersByToken(
  config: Config,
  log: Logger,
): Promise<DiscoveredCluster | null> {
  const { discovery } = config;
  try {
    using client = openClient(discovery);
    log.info("bootstrapping cluster using v3 discovery", { endpoints: discovery.endpoints });
    return await new TokenDiscovery(client, config, log).join();
  } catch (error) {
    const isExpected =
      error instanceof DiscoveryError ||
      error instanceof ClientError ||
      error instanceof EndpointError ||
      (error instanceof Error && "code" in error);
    if (!isExpected) throw error;
    // On a timeout, include the underlying cause.
    const isLate = error instanceof ClientError && error.code === "ContextDeadlineExceeded";
    const reason = isLate ? `${error.message}: ${error.description}` : error.message;
    const fields = { "discovery-token": discovery.token, error: reason };
    if (error instanceof DiscoveryError && error.isTokenUsed) {
      log.warn("failed to bootstrap; discovery token was already used", fields);
      log.warn("do not reuse discovery token; generate a new one to bootstrap a cluster");
    } else log.fatal("discovery failed", fields);
    return null;
  }
}

class TokenDiscovery {
  readonly #client: Client;
  readonly #log: Logger;
  readonly #token: string;
  readonly #prefix: string;
  readonly #ownKey: string;
  readonly #ownUrls: string;

  constructor(client: Client, config: Config, log: Logger) {
    this.#client = client;
    this.#log = log;
    this.#token = config.discovery.token;
    this.#prefix = `${REGISTRY}/${this.#token}`;
    this.#ownUrls = config.initialAdvertisePeerUrls
      .map((url) => `${config.name}=${url.text}`)
      .join(",");
    const { memberId } = newBootstrap({
      name: config.name,
      initialCluster: this.#ownUrls,
      initialClusterToken: this.#token,
    });
    this.#ownKey = `${this.#prefix}/members/${memberId.toString(16)}`;
  }

  async join(): Promise<DiscoveredCluster> {
    this.#checkPlace(await this.#firstLook());
    await this.#client.unary(kv.put, {
      key: utf8ToBytes(this.#ownKey),
      value: utf8ToBytes(this.#ownUrls),
    });
    this.#log.info("member registered itself with the discovery service", { key: this.#ownKey });
    let initialMembers = await this.#readInitialMembers();
    // Another member may have taken the last slot since the first check.
    this.#checkPlace(initialMembers);
    if (initialMembers.registered.length < initialMembers.sizeCount) {
      initialMembers = await this.#waitForOthers(initialMembers);
    }
    const members = admittedMembers(initialMembers);
    return { initialCluster: members.join(","), initialClusterToken: this.#token };
  }

  /**
   * Reads the registry, retrying with backoff as etcd does, because members and the service often
   * start together.
   */
  async #firstLook(): Promise<InitialMembers> {
    for (let retries = 0; ; retries++) {
      try {
        return await this.#readInitialMembers();
      } catch (error) {
        const isAway = error instanceof ClientError && AWAY.has(error.status);
        if (!isAway) throw error;
        const pauseMs = backoff(retries, FIRST_PAUSE_MS, LONGEST_PAUSE_MS);
        this.#log.warn("failed to reach the discovery service; retrying", {
          reason: error.description,
          backoff: `${pauseMs / 1000}s`,
        });
        await pause(pauseMs);
      }
    }
  }

  async #readInitialMembers(): Promise<InitialMembers> {
    const size = await this.#client.unary(kv.range, {
      key: utf8ToBytes(`${this.#prefix}/_config/size`),
    });
    const [pair] = size.kvs;
    if (pair === undefined) throw new DiscoveryError("size key not found");
    const sizeCount = parseSize(text.decode(pair.value));
    const prefix = `${this.#prefix}/members/`;
    const { kvs, header } = await this.#client.unary(kv.range, {
      key: utf8ToBytes(prefix),
      // `0` is the byte that follows `/`.
      rangeEnd: prefixEnd(utf8ToBytes(prefix)),
    });
    const registered = [...kvs]
      .sort((a, b) => a.createRevision - b.createRevision)
      .map(({ key, value }) => ({ id: text.decode(key), urls: text.decode(value) }));
    return { sizeCount, registered, revision: header?.revision ?? 0 };
  }

  /** @throws DiscoveryError if other members have taken all slots. */
  #checkPlace(initialMembers: InitialMembers): void {
    if (hasSlot(initialMembers, this.#ownKey)) return;
    throw new DiscoveryError("cluster is full", { isTokenUsed: true });
  }

  /**
   * Waits for the other initial members to register. There is no timeout, because an operator may
   * start the members manually.
   */
  async #waitForOthers(start: InitialMembers): Promise<InitialMembers> {
    let initialMembers = start;
    const watches = new WatchConnection(this.#client, { requireLeader: false });
    const watch = watches.watch({
      key: utf8ToBytes(`${this.#prefix}/members/`),
      rangeEnd: utf8ToBytes(`${this.#prefix}/members0`),
      startRevision: start.revision + 1,
    });
    try {
      logWaiting(this.#log, initialMembers);
      for await (const { events, canceled, cancelReason } of watch) {
        if (canceled)
          throw new DiscoveryError(`watch for other members was canceled: ${cancelReason}`);
        if (events.length === 0) continue;
        initialMembers = await this.#readInitialMembers();
        if (initialMembers.registered.length >= initialMembers.sizeCount) return initialMembers;
        logWaiting(this.#log, initialMembers);
      }
      throw new DiscoveryError("watch for other members was closed");
    } finally {
      watches.close();
    }
  }
}

function openClient(settings: Config["discovery"]): Client {
  return new Client({
    endpoints: settings.endpoints,
    connect: grpcConnector({
      tls: tlsOf(settings),
      dialTimeoutMs: settings.dialTimeoutMs,
      keepaliveTimeMs: settings.keepaliveTimeMs,
      keepaliveTimeoutMs: settings.keepaliveTimeoutMs,
    }),
    credentials: credentialsOf(settings),
    callTimeoutMs: settings.requestTimeoutMs,
  });
}

/** @throws TlsInputError if a file is unusable */
function tlsOf(settings: Config["discovery"]): TlsOptions | null {
  const { certFile, keyFile, caFile, insecureSkipTlsVerify, insecureTransport } = settings;
  const isTls =
    settings.endpoints.some((endpoint) => /^https:/i.test(endpoint)) ||
    !insecureTransport ||
    [certFile, keyFile, caFile].some((path) => path !== "");
  if (!isTls) return null;
  if ((certFile === "") !== (keyFile === "")) {
    throw new DiscoveryError(
      `KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`,
    );
  }
  return {
    ...(caFile === "" ? { ca: defaultCas(process.env) } : {}),
    ...watchTlsFiles({ certFile, keyFile, caFile })(),
    isServerVerified: !insecureSkipTlsVerify,
  };
}

function credentialsOf({ user, password }: Config["discovery"]): Credentials | null {
  if (user === "") return null;
  if (password !== "") return { kind: "password", name: user, password };
  const colon = user.indexOf(":");
  if (colon < 0) throw new DiscoveryError("--discovery-user requires a password");
  return { kind: "password", name: user.slice(0, colon), password: user.slice(colon + 1) };
}
