/**
 * Reads one endpoint. Each data source can fail independently. For example, /metrics works without
 * a login or a quorum.
 */

import { type Connection, withSystemCas } from "@kvorum/connection";
import { readMetrics, readSettings } from "@kvorum/feature-kit";
import { isProxyList, type Session } from "@kvorum/feature-kit/command";
import type { Etcd } from "@kvorum/library";
import { HttpClient } from "@kvorum/net";
import type { etcdserverpb } from "@kvorum/proto";
import { addressText, ClientError, endpointUrl, parseEndpoint, usesTls } from "@kvorum/transport";
import {
  type Evidence,
  type ListedMember,
  listedMembers,
  type MemberEvidence,
  type Values,
} from "../../evidence/evidence.ts";
import { alarmsOfMetrics, alarmsOfStatus } from "./alarms.ts";

export type Reading = Pick<
  MemberEvidence,
  | "id"
  | "clusterId"
  | "version"
  | "error"
  | "members"
  | "isProxy"
  | "clockOffsetMs"
  | "peerUrlMismatch"
  | "dialUrls"
> & {
  /** Null if the endpoint did not respond. */
  readonly values: Values | null;
  readonly alarms: Evidence["alarms"];
};

export class MemberProbe {
  readonly endpoint: string;
  readonly url: string;
  readonly isTls: boolean;
  readonly etcd: Etcd;
  /** The last `/metrics` page. */
  metricsPage: string | null = null;
  /** The member's arguments, if it has reported them. */
  commandLine: readonly string[] | null = null;
  readonly #anonymous: Etcd | null;
  readonly #http: HttpClient;
  readonly #isQuick: boolean;
  readonly #session: Session;

  /**
   * @param isQuick - saves TLS handshakes: the probe reuses its HTTP connection, and reads no settings.
   * @throws EndpointError
   */
  static async open(session: Session, endpoint: string, isQuick = false): Promise<MemberProbe> {
    const connection = await session.connection();
    const endpoints = [endpoint];
    const etcd = await session.lazyEtcd({ endpoints });
    const anonymous =
      connection.credentials === null
        ? null
        : await session.lazyEtcd({ endpoints, credentials: null });
    return new MemberProbe({ session, connection, endpoint, etcd, anonymous, isQuick });
  }

  private constructor(parts: {
    session: Session;
    connection: Connection;
    endpoint: string;
    etcd: Etcd;
    anonymous: Etcd | null;
    isQuick: boolean;
  }) {
    const { session, connection, endpoint } = parts;
    const parsed = parseEndpoint(endpoint);
    this.endpoint = endpoint;
    this.isTls = usesTls([parsed], connection.tls !== null);
    this.url = endpointUrl(parsed, this.isTls);
    this.etcd = parts.etcd;
    this.#anonymous = parts.anonymous;
    const tls = withSystemCas(connection.tls, session.terminal.env);
    this.#http = new HttpClient({ tls, ...(parts.isQuick && { pool: {} }) });
    this.#isQuick = parts.isQuick;
    this.#session = session;
  }

  get address(): string {
    return addressText(parseEndpoint(this.endpoint));
  }

  async read(): Promise<Reading> {
    const [page, settings] = await Promise.all([this.#get("/metrics"), this.#settings()]);
    this.metricsPage = page.text;
    const metrics = page.text === null ? null : readMetrics(page.text);
    // A gRPC call would wait for the whole command timeout if nothing listens.
    const [{ status, members, error }, readiness] = await Promise.all([
      page.isRefused ? { status: null, members: null, error: page.error } : this.#status(),
      page.error === null || page.isRefused ? null : this.#get("/readyz", [503]),
    ]);
    // A /metrics page alone does not prove that the server is etcd.
    const isReached = status !== null || (metrics !== null && metrics.id !== null);
    const listedAlarms = this.isKvorum ? alarmsOfMetrics(page.text!) : null;
    // A gRPC proxy lists proxies instead of members, and without peer URLs.
    const isProxy = isProxyList(members?.map(({ peerUrls }) => ({ peerURLs: peerUrls })) ?? []);
    return {
      alarms: status === null ? listedAlarms : alarmsOfStatus(status.errors),
      id: status?.header?.memberId.toString(16) ?? metrics?.id ?? null,
      clusterId: status?.header?.clusterId.toString(16) ?? null,
      version: status?.version ?? metrics?.version ?? null,
      error: isReached ? error : (page.error ?? error),
      members: isProxy ? null : members,
      isProxy,
      peerUrlMismatch: /^\[-]peer_urls failed: (.*)/m.exec(readiness?.text ?? "")?.[1],
      dialUrls: [
        ...(page.text ?? "").matchAll(/^kvorum_peer_dial_url\{member="(.*)",url="(.*)"\}/gm),
      ].map(([, member, url]) => ({ member: member!, url: url! })),
      clockOffsetMs: page.clockOffsetMs,
      values: isReached ? { ...statusValues(status), ...settings, ...metrics?.values } : null,
    };
  }

  get isKvorum(): boolean {
    return /^kvorum_/m.test(this.metricsPage ?? "");
  }

  /** The program and its release, as of the last reading. */
  release(version: string | null): string | null {
    if (!this.isKvorum) return version && `etcd ${version}`;
    const [, release = "0.14.0 or earlier"] =
      /^kvorum_release\{version="(.*)"\}/m.exec(this.metricsPage!) ?? [];
    return `Kvorum ${release}`;
  }

  /** Returns why `/health` fails, or null if it succeeds. That includes a linearizable read. */
  async healthFailure(): Promise<string | null> {
    const { text, error } = await this.#get("/health", [200, 503]);
    const [, health, reason] = /^\{"health":"(\w+)"(?:,"reason":"(.*)")?/.exec(text ?? "") ?? [];
    if (health === undefined) return error ?? "/health is not served";
    return health === "true" ? null : reason || "/health fails";
  }

  /** Whether the member has visible v2 keys or uses v2 auth. Null if it does not serve the v2 API. */
  async hasV2Data(): Promise<boolean | null> {
    const [keys, hasAuth] = await Promise.all([this.#get("/v2/keys/"), this.hasV2Auth()]);
    return hasAuth || (keys.text?.includes('"nodes":') ?? null);
  }

  async hasV2Auth(): Promise<boolean> {
    return (await this.#get("/v2/auth/enable")).text?.includes('"enabled":true') === true;
  }

  /** Returns null if the call fails. */
  async attempt<Result>(call: (etcd: Etcd) => Promise<Result>): Promise<Result | null> {
    try {
      return await call(this.etcd);
    } catch (error) {
      if (error instanceof ClientError && !this.#session.signal.aborted) return null;
      throw error;
    }
  }

  /**
   * Requests the member's status. A login needs a quorum, so a failed call is retried without
   * credentials. Older releases accept an unauthenticated status call.
   */
  async #status() {
    let error: string | null = null;
    for (const etcd of [this.etcd, this.#anonymous]) {
      if (etcd === null) continue;
      try {
        const status = await etcd.raw.maintenance.status({});
        return { status, members: await this.#members(etcd), error };
      } catch (cause) {
        if (!(cause instanceof ClientError) || this.#session.signal.aborted) throw cause;
        error ??= cause.cause instanceof Error ? cause.cause.message : cause.message;
      }
    }
    return { status: null, members: null, error };
  }

  /** Returns the member's local member list, which needs no quorum. Go learners reject the call. */
  async #members(etcd: Etcd): Promise<ListedMember[] | null> {
    const list = await this.attempt(() => etcd.raw.cluster.memberList({ linearizable: false }));
    return list && listedMembers(list.members);
  }

  async #settings(): Promise<Values> {
    if (this.#isQuick) return {};
    const { text } = await this.#get("/debug/vars");
    try {
      const { cmdline } = JSON.parse(text ?? "{}");
      this.commandLine = Array.isArray(cmdline) ? cmdline.map(String) : null;
      return readSettings(this.commandLine ?? []);
    } catch {
      // The page is not from etcd, so the settings stay unknown.
      return {};
    }
  }

  async #get(path: string, expectedStatuses = [200]) {
    const { flags, signal } = this.#session;
    const sentMs = Date.now();
    try {
      const { status, headers, body } = await this.#http.send(this.url, {
        path,
        signal,
        connectTimeoutMs: flags.durationMs("dial-timeout"),
        idleTimeoutMs: flags.durationMs("command-timeout"),
      });
      // The Date header is truncated to whole seconds, and servers may cache it for one more
      // second.
      const dateMs = Date.parse(headers.date ?? "");
      const clockOffsetMs = Number.isNaN(dateMs)
        ? null
        : ([dateMs - Date.now(), dateMs + 2000 - sentMs] as const);
      return {
        text: expectedStatuses.includes(status) ? body.toString() : null,
        clockOffsetMs,
        error: null,
        isRefused: false,
      };
    } catch (error) {
      if (signal.aborted) throw error;
      const { code, message } = error as NodeJS.ErrnoException;
      const isRefused = code === "ECONNREFUSED" || code === "ENOTFOUND" || /x509: /.test(message);
      return {
        text: null,
        clockOffsetMs: null,
        error: message || (code ?? "no response"),
        isRefused,
      };
    }
  }
}

function statusValues(status: etcdserverpb.StatusResponse | null): Values {
  if (status === null) return {};
  return {
    hasLeader: status.leader === 0n ? 0 : 1,
    revision: status.header?.revision,
    committedIndex: status.raftIndex,
    appliedIndex: status.raftAppliedIndex,
    dbBytes: status.dbSize,
    dbInUseBytes: status.dbSizeInUse,
    quotaBytes: status.dbSizeQuota || undefined,
  };
}
