/**
 * The v2 API: everything below `/v2/` on client listeners. It has its own keys, accounts and
 * authentication setting, and shares the membership and the Raft log with the v3 API.
 */

import type { Scheduler, Timers } from "@kvorum/base";
import type { AppendStatistics } from "@kvorum/member";
import type { LogLevel } from "@kvorum/telemetry";
import type { Principal } from "../auth/identity.ts";
import type { Passwords } from "../auth/passwords.ts";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { BodyReading } from "../http/buffers/body-reading.ts";
import type { HttpBuffers } from "../http/buffers/http-buffers.ts";
import type { HttpExchange } from "../http/exchange.ts";
import { notFound } from "../http/plain-response.ts";
import { cleanPath, pathBytesOf, utf8BytesOf } from "../http/request-path.ts";
import { Access } from "./access.ts";
import { AccountChanges } from "./account-changes.ts";
import { Accounts } from "./accounts.ts";
import { AuthApi } from "./auth-api.ts";
import { respondNewToken } from "./discovery-tokens.ts";
import { ExchangeOrigin } from "./exchange-origin.ts";
import type { KeyAdmission } from "./key-admission.ts";
import { KeyRequestError, respondKeyError } from "./key-errors.ts";
import { KeysApi } from "./keys-api.ts";
import { respondLogLevel } from "./log-level.ts";
import { MembersApi } from "./members-api.ts";
import { allowsMethod, responseMessage } from "./plain.ts";
import { StatsApi } from "./stats-api.ts";
import { WriteAdmission } from "./write-admission.ts";

/** The patterns under which `V2Api.handle` is mounted. */
export const V2_ROUTES: readonly string[] = ["/v2/", "/config/local/log", "/new"];

export interface V2ApiOptions {
  readonly member: GrpcMember;
  /** The member's name. */
  readonly name: string;
  readonly appends: AppendStatistics;
  /** Returns the monotonic time at which the member learned of its latest leader. */
  readonly leaderSinceMs: () => number;
  readonly passwords: Passwords;
  readonly timers: Timers;
  readonly httpBuffers: HttpBuffers;
  readonly admit?: KeyAdmission;
  readonly scheduler: Scheduler;
  readonly logger: { level: LogLevel };
  /** --client-cert-auth. */
  readonly trustsCertificates: boolean;
  /** --enable-v2=true was set explicitly. */
  readonly isV2Explicit: boolean;
  /** --auth-recheck-watches. Default: true. */
  readonly rechecksWatches?: boolean;
  readonly isProbeOnly: (exchange: HttpExchange) => boolean;
}

export class V2Api {
  readonly #access: Access;
  readonly #keys: KeysApi;
  readonly #members: MembersApi;
  readonly #stats: StatsApi;
  readonly #auth: AuthApi;
  readonly #logLevel: (exchange: HttpExchange) => void;
  readonly #newToken: (exchange: HttpExchange, query: string) => void;

  constructor(options: V2ApiOptions) {
    const { member, passwords, admit = (_exchange, _operation, proceed) => proceed() } = options;
    const accounts = new Accounts(member.store.keyspace);
    const access = new Access({ ...options, accounts });
    const bodies = new BodyReading(options.timers, options.httpBuffers);
    const writes = new WriteAdmission(member);
    const changesOf = (exchange: HttpExchange) =>
      new AccountChanges({
        member,
        writes,
        accounts,
        passwords,
        origin: new ExchangeOrigin(exchange),
      });
    this.#access = access;
    this.#keys = new KeysApi({
      member,
      writes,
      access,
      admit,
      bodies,
      timers: options.timers,
      scheduler: options.scheduler,
    });
    this.#members = new MembersApi({ member, access, bodies, timers: options.timers });
    this.#stats = new StatsApi(options);
    this.#auth = new AuthApi({ accounts, access, changesOf, bodies, clusterId: member.clusterId });
    this.#newToken = (exchange, query) =>
      admit(exchange, { kind: "append", key: "/", valueBytes: 0, waitIndex: 0, change: null }, () =>
        respondNewToken(exchange, query, { member, writes, access }),
      );
    this.#logLevel = (exchange) =>
      respondLogLevel(exchange, { access, bodies, logger: options.logger });
  }

  /** @param path - the decoded and normalized request path, which matches one of `V2_ROUTES`. */
  handle(exchange: HttpExchange, path: string, query: string): void {
    exchange.respondsAfterHalfClose = true;
    this.#access.checkEntry(exchange, (denial) => {
      if (denial === null) {
        this.#route(exchange, path, query);
        return;
      }
      exchange.setHeader("WWW-Authenticate", 'Basic realm="etcd"');
      if (isKeysPath(path)) respondKeyError(exchange, new KeyRequestError("unauthorized", denial));
      else responseMessage(exchange, 401, denial);
    });
  }

  #route(exchange: HttpExchange, path: string, query: string): void {
    const { target } = exchange;
    if (isKeysPath(path)) {
      // Keys are bytes, but the router decoded the path as UTF-8, so decode the raw path again as
      // bytes.
      const key = cleanPath(pathBytesOf(target)).slice("/v2/keys".length);
      this.#keys.handle(exchange, key, utf8BytesOf(query));
    } else if (path === "/v2/members" || path.startsWith("/v2/members/")) {
      this.#members.handle(exchange, path.slice("/v2/members/".length));
    } else if (path === "/v2/machines") this.#members.handleMachines(exchange);
    else if (path.startsWith("/v2/stats/"))
      this.#stats.handle(exchange, path.slice("/v2/stats".length));
    else if (path.startsWith("/v2/auth/"))
      this.#auth.handle(exchange, path.slice("/v2/auth".length));
    else if (path === "/new") {
      if (allowsMethod(exchange, ["GET", "PUT", "POST"])) this.#newToken(exchange, query);
    } else if (path === "/config/local/log") {
      if (allowsMethod(exchange, ["PUT"])) this.#logLevel(exchange);
    } else notFound(exchange);
  }

  /** The sender of a request that `handle` has authenticated. */
  principalOf(exchange: HttpExchange): Principal {
    return this.#access.principalOf(exchange);
  }

  /** Closes all watches. */
  close(): void {
    this.#keys.close();
  }
}

function isKeysPath(path: string): boolean {
  return path === "/v2/keys" || path.startsWith("/v2/keys/");
}
