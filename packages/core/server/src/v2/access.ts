/**
 * Authentication and authorization for the v2 API (docs/spec/v2-api.md 10). Every request carries
 * its own credentials, either HTTP Basic or a client certificate. Verifying a password takes about
 * 50 ms of CPU time, so a keyed hash of each correct password is cached until the user's password
 * changes.
 */

import { bytesToLatin1, bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import type { authpb, RequestError } from "@kvorum/proto";
import type { ByteText } from "@kvorum/store";
import { HttpPasswordCall } from "../auth/http-password-call.ts";
import {
  type Credentials,
  certificatePrincipal,
  httpCredentials,
  type Principal,
} from "../auth/identity.ts";
import type { Passwords } from "../auth/passwords.ts";
import type { ServerConfig } from "../config/server-config.ts";
import type { HttpExchange } from "../http/exchange.ts";
import { type Accounts, GUEST, ROOT, type Role, type User } from "./accounts.ts";
import { respondKeyError } from "./key-errors.ts";

const NEEDS_V2_USER =
  "v3 authentication is enabled, so the v2 API requires the credentials of a v2 user; " +
  "start etcd with --enable-v2=true to allow guests";
const NEEDS_V3_ROOT =
  "v3 authentication is enabled, so the v2 API requires the credentials of a v3 user with the " +
  "root role; start etcd with --enable-v2=true to allow anonymous access";
const PROBE_ONLY =
  "the JSON gateway is disabled, so this port serves the v2 API only to clients with a " +
  "certificate; start etcd with --enable-v2=true to allow other clients";

/** The key access that a request requires. */
export interface KeyWish {
  /** The path below `/v2/keys`, as sent. */
  readonly key: ByteText;
  readonly isWrite: boolean;
  readonly isRecursive: boolean;
}

export interface V3Accounts {
  readonly isEnabled: boolean;
  user(name: string): Pick<authpb.User, "password" | "roles"> | undefined;
}

export interface AccessOptions {
  readonly accounts: Accounts;
  readonly member: { readonly store: { readonly auth: V3Accounts } };
  readonly passwords: Passwords;
  /** --client-cert-auth: the common name of a client certificate is a user name. */
  readonly trustsCertificates: boolean;
  /**
   * Whether --enable-v2=true was set explicitly. If so, v3 authentication does not protect the v2
   * keys.
   */
  readonly isV2Explicit?: boolean;
  /** --auth-recheck-watches. Default: true. */
  readonly rechecksWatches?: boolean;
  /** Whether the request came to a port on which Go etcd serves only probes and metrics. */
  readonly isProbeOnly?: (exchange: HttpExchange) => boolean;
}

/**
 * Authorizes v2 requests. Each check invokes its callback at most once. The callback is not invoked
 * if the client disconnects first.
 */
export class Access {
  readonly #options: AccessOptions;
  readonly #verified = new WeakMap<HttpExchange, { user: string; hash: string }>();
  /** While true, a password is correct only if the request has been verified with the same hash. */
  #isRechecking = false;
  /** The requests that failed `checkPassword`. They do not wait for a second hash. */
  readonly #rejected = new WeakSet<HttpExchange>();

  constructor(options: AccessOptions) {
    this.#options = options;
  }

  /**
   * Returns the user whose password was verified for this request. If there is no such user,
   * returns the identity from the client certificate.
   */
  principalOf(exchange: HttpExchange): Principal {
    const user = this.#verified.get(exchange)?.user;
    if (user !== undefined) return { user, auth: "basic" };
    return certificatePrincipal(exchange.tlsCommonName);
  }

  /**
   * Checks access before any v2 route runs. Go etcd 3.6 and later have no v2 API, so replacing the
   * binary must not expose an anonymous v2 API on a cluster that relies on v3 authentication.
   * @param decided - receives null if the request may proceed, or otherwise the reason for the 401
   *   response.
   */
  checkEntry(exchange: HttpExchange, decided: (denial: string | null) => void): void {
    const { accounts, member, isV2Explicit } = this.#options;
    if (isV2Explicit === true) decided(null);
    else if (this.#options.isProbeOnly?.(exchange) === true) decided(PROBE_ONLY);
    else if (!member.store.auth.isEnabled) decided(null);
    else if (!accounts.isEnabled) {
      this.#checkV3Root(exchange, (isRoot) => decided(isRoot ? null : NEEDS_V3_ROOT));
    } else this.#identify(exchange, (user) => decided(user === null ? NEEDS_V2_USER : null));
  }

  /**
   * Verifies the request's v2 password, if it has one. Call this before reading a body, which would
   * otherwise stay in memory while the password waits for its hash. `checkKey` reports the result,
   * because etcd rejects a malformed form before a wrong password.
   */
  checkPassword(exchange: HttpExchange, done: () => void): void {
    if (this.#options.accounts.isEnabled && this.#credentialsOf(exchange).kind === "password") {
      this.#identify(exchange, (user) => {
        if (user === null) this.#rejected.add(exchange);
        done();
      });
    } else done();
  }

  checkKey(exchange: HttpExchange, wish: KeyWish, decided: (isAllowed: boolean) => void): void {
    const { accounts } = this.#options;
    if (!accounts.isEnabled) {
      decided(true);
      return;
    }
    this.#identify(exchange, (user) => {
      if (user !== null) decided(this.#mayAccess(user, wish));
      else if (exchange.header("authorization") !== undefined) decided(false);
      else {
        const guest = accounts.role(GUEST);
        decided(guest !== null && allows(guest, wish));
      }
    });
  }

  /** Whether an open watch would still pass `checkEntry` and `checkKey`. Hashes no password. */
  stillAllows(exchange: HttpExchange, wish: KeyWish): boolean {
    if (this.#options.rechecksWatches === false) return true;
    let isAllowed = false;
    this.#isRechecking = true;
    try {
      this.checkEntry(exchange, (denial) => {
        if (denial === null) this.checkKey(exchange, wish, (result) => (isAllowed = result));
      });
    } finally {
      this.#isRechecking = false;
    }
    return isAllowed;
  }

  /**
   * Checks that the caller has the root role. Membership and the log level also affect the v3 API,
   * so v3 authentication protects them even if v2 authentication is disabled. While v2
   * authentication is disabled, a v3 root user is also accepted, so that the v2 accounts can be set
   * up.
   */
  checkRoot(exchange: HttpExchange, decided: (isAllowed: boolean) => void): void {
    const { accounts, member } = this.#options;
    if (!accounts.isEnabled && !member.store.auth.isEnabled) {
      decided(true);
      return;
    }
    this.#identify(exchange, (user) => {
      const isRoot = user?.roles?.includes(ROOT) === true;
      if (isRoot || accounts.isEnabled) decided(isRoot);
      else this.#checkV3Root(exchange, decided);
    });
  }

  #mayAccess(user: User, wish: KeyWish): boolean {
    const { accounts } = this.#options;
    return (user.roles ?? []).some((name) => {
      const role = accounts.role(name);
      return role !== null && allows(role, wish);
    });
  }

  #credentialsOf(exchange: HttpExchange): Credentials {
    return httpCredentials(exchange, this.#options.trustsCertificates);
  }

  /** Finds the v2 user. */
  #identify(exchange: HttpExchange, done: (user: User | null) => void): void {
    const { accounts } = this.#options;
    const sent = this.#credentialsOf(exchange);
    if (sent.kind !== "password") {
      done(sent.kind === "certificate" ? accounts.user(sent.user) : null);
      return;
    }
    if (this.#rejected.has(exchange)) {
      done(null);
      return;
    }
    const user = accounts.user(sent.user);
    this.#verify(exchange, sent, user?.password ?? "", (isRight) => done(isRight ? user : null));
  }

  #checkV3Root(exchange: HttpExchange, done: (isRoot: boolean) => void): void {
    const { auth } = this.#options.member.store;
    const sent = this.#credentialsOf(exchange);
    if (sent.kind !== "password") {
      done(sent.kind === "certificate" && auth.user(sent.user)?.roles.includes(ROOT) === true);
      return;
    }
    const rootPassword = (): string => {
      const user = auth.user(sent.user);
      return user?.roles.includes(ROOT) === true ? bytesToUtf8(user.password) : "";
    };
    const stored = rootPassword();
    // The role or the password may change during the verification.
    this.#verify(exchange, sent, stored, (isRight) => done(isRight && rootPassword() === stored));
  }

  /** @param hash - a bcrypt hash. An empty hash matches no password. */
  #verify(
    exchange: HttpExchange,
    { user, password }: { user: string; password: string },
    hash: string,
    decided: (isRight: boolean) => void,
  ): void {
    if (this.#isRechecking) {
      decided(this.#verified.get(exchange)?.hash === hash);
      return;
    }
    const { passwords } = this.#options;
    const call = new HttpPasswordCall(exchange);
    passwords.verifyBasic(password, hash, call).then(
      (isRight) => {
        if (isRight === null) return;
        if (isRight) this.#verified.set(exchange, { user, hash });
        decided(isRight);
      },
      (error: RequestError) => respondKeyError(exchange, error),
    );
  }
}

function allows({ role, permissions }: Role, { key, isWrite, isRecursive }: KeyWish): boolean {
  if (role === ROOT) return true;
  const patterns = (isWrite ? permissions.write : permissions.read) ?? [];
  return patterns.some((text) => {
    const pattern = bytesToLatin1(utf8ToBytes(text));
    if (pattern.endsWith("*")) return key.startsWith(pattern.slice(0, -1));
    return !isRecursive && key === pattern;
  });
}

/**
 * Returns the `isProbeOnly` test for a configuration. Without the gateway, the ports of
 * --listen-client-http-urls change nothing in Go etcd 3.6 and later, so operators may leave them
 * less protected than the gRPC ports.
 */
export function probeOnlyTest(config: ServerConfig): (exchange: HttpExchange) => boolean {
  const { clientTls, enableGrpcGateway, listenClientHttpUrls } = config;
  if (enableGrpcGateway || listenClientHttpUrls.length === 0) return () => false;
  const requiresCertificate = clientTls.clientCertAuth || clientTls.trustedCaFile !== "";
  return ({ isSecure }) => !(isSecure && requiresCertificate);
}
