/**
 * Identifies the caller of a request by its token or client certificate, or as anonymous.
 * docs/spec/api.md 8.4.
 *
 * With auth disabled, `of` returns null and nothing is checked. A simple token contains the log
 * index that it depends on. Until this member has applied that index, `isTokenPending` returns true
 * and the token cannot be validated. The call then waits for a read index, after which this member
 * knows every token that any member has issued. A signed token (--auth-token=jwt) is
 * self-contained, and valid until it expires, or its user is deleted or gets a new password.
 */

import { equalBytes } from "@kvorum/base";
import type { CallContext, Peer } from "@kvorum/http2";
import { type etcdserverpb, RequestError } from "@kvorum/proto";
import { type Auth, type Caller, tokenIndex } from "@kvorum/store";
import { GatewayPeer } from "./gateway-peer.ts";
import {
  certificatePrincipal,
  certificateUser,
  type Identity,
  type Principal,
  SYSTEM_PRINCIPAL,
} from "./identity.ts";
import { MAX_NAMED_CALLERS } from "./limits.ts";
import { isPermitted, unlessRejected } from "./rejections.ts";
import type { TokenAuthority } from "./signed-tokens.ts";

const BEARER = "Bearer ";
const NO_CALLER: Caller = { username: "", authRevision: 0 };

/** The parts of a call that identify its caller. */
type CallOrigin = Pick<CallContext, "metadata" | "peer"> & {
  /** Set for the inner calls of a Lock or Campaign. */
  readonly waiter?: Waiter | null;
};

/** The user of a Lock or Campaign, as authorized at the start of the call. */
export interface Waiter {
  readonly username: string;
  readonly passwordHash: Uint8Array;
  /** The transaction that enqueued the waiter. */
  readonly enqueue: etcdserverpb.TxnRequest;
}

export interface CallersOptions {
  readonly auth: Auth;
  readonly appliedIndex: () => number;
  /** Monotonic clock. */
  readonly nowMs: () => number;
  /**
   * The token authority, or null with --auth-token=simple. If an authority is set, only tokens that
   * it issued are valid.
   */
  readonly tokens?: TokenAuthority | null;
  /** --client-cert-auth: treat a certificate's common name as a user name. */
  readonly trustsCertificates: boolean;
}

export class Callers {
  /** Null without --auth-token-sharing. See `TokenSharing`. */
  sharing: { readonly catchingUp: Promise<void> | null } | null = null;
  readonly #options: CallersOptions;
  readonly #auth: Auth;
  readonly #tokens: TokenAuthority | null;
  /** Callers at the current auth revision, cached by name to avoid an allocation per call. */
  readonly #named = new Map<string, Caller>();
  #namedRevision = 0;
  /** The identities of local calls. A peer on the network never has one. */
  readonly #assigned = new WeakMap<Peer, Identity>();

  constructor(options: CallersOptions) {
    this.#options = options;
    this.#auth = options.auth;
    this.#tokens = options.tokens ?? null;
  }

  /** Makes the local calls of `peer` run as `identity`, regardless of their metadata. */
  assign(peer: Peer, identity: Identity): void {
    this.#assigned.set(peer, identity);
  }

  /** Whether the member itself makes the call, through an extension. */
  isSystem(call: CallOrigin): boolean {
    return this.#assigned.get(call.peer) === "system";
  }

  /** Whether the call's token may come from an entry that this member has not applied yet, or has skipped. */
  isTokenPending(call: CallOrigin): boolean {
    if (!this.#auth.isEnabled || this.#tokens !== null) return false;
    const token = tokenOf(call);
    if (token === undefined || this.#auth.tokens.isKnown(token)) return false;
    if (this.sharing?.catchingUp) return true;
    const index = tokenIndex(token);
    // In clusters of version 3.5 or later, a token contains the index of the last log entry before
    // the one that issued the token.
    return index !== null && index >= this.#options.appliedIndex();
  }

  /**
   * Returns the caller and the auth revision that applies to it, or null if auth is disabled. An
   * anonymous caller has an empty name.
   * @throws RequestError InvalidAuthToken, or AuthFailed if the password of a local call's user has
   *   changed since it was verified.
   */
  of(call: CallOrigin): Caller | null {
    const auth = this.#auth;
    if (!auth.isEnabled) return null;
    const assigned = this.#assigned.get(call.peer);
    if (assigned === "system" || assigned?.isPreauthorized === true) return auth.rootCaller;
    if (assigned !== undefined) {
      const { user, passwordRevision = Infinity } = assigned;
      // The permission checks reject a deleted user.
      if (passwordRevision < auth.passwordRevision(user) && auth.user(user) !== undefined)
        throw new RequestError("AuthFailed");
      return this.#byName(user);
    }
    const token = tokenOf(call);
    if (token === undefined) return this.#certified(call) ?? NO_CALLER;
    return call.waiter ? this.#ofWaiter(token, call.waiter) : this.#byToken(token);
  }

  /**
   * Records the user of a Lock or Campaign, so that the wait can outlast its token. Returns null
   * unless the call has a token that is valid and current.
   */
  waiterOf(call: CallOrigin, enqueue: etcdserverpb.TxnRequest): Waiter | null {
    const caller = unlessRejected(() => this.current(call));
    const user = caller === null ? undefined : this.#auth.user(caller.username);
    if (caller === null || user === undefined) return null;
    return { username: caller.username, passwordHash: user.password, enqueue };
  }

  /**
   * If a waiter's token has expired or is outdated, the waiter continues as its user, provided that
   * it could log in with the same password and enqueue itself again. That grants no new access,
   * because the wait returns and writes only the waiter's own key.
   */
  #ofWaiter(token: string, { username, passwordHash, enqueue }: Waiter): Caller {
    const auth = this.#auth;
    const byToken = unlessRejected(() => this.#byToken(token));
    if (byToken !== null && byToken.authRevision >= auth.revision) return byToken;
    const caller = this.#byName(username);
    const password = auth.user(username)?.password;
    const mayContinue =
      password !== undefined &&
      equalBytes(password, passwordHash) &&
      isPermitted(() => auth.checkTxn(caller, enqueue));
    return mayContinue ? caller : this.#byToken(token);
  }

  #byToken(token: string): Caller {
    const caller = this.#bySignedToken(token) ?? this.#byLogToken(token);
    if (caller === null) throw new RequestError("InvalidAuthToken");
    return caller;
  }

  /**
   * Returns the caller against which the call's log entry is authorized. Auth may be disabled now
   * but enabled by the time the entry is applied, so a certificate's user is recorded even while
   * auth is disabled. If auth is enabled in that interval, a client that uses a token logs in again
   * and retries.
   * @param caller - the result of `of` for the call.
   */
  ofEntry(call: CallOrigin, caller: Caller | null): Caller | null {
    if (caller !== null || !this.#options.trustsCertificates) return caller;
    return tokenOf(call) === undefined ? this.#certified(call) : null;
  }

  /**
   * Checks the call's credentials again, after users or roles have changed since `outdated`. Returns
   * null if that cannot help: a JWT keeps its auth revision, and only the extension that verified a
   * password can verify it again.
   * @throws RequestError InvalidAuthToken.
   */
  renewed(call: CallOrigin, outdated: Caller): Caller | null {
    const assigned = this.#assigned.get(call.peer);
    if (typeof assigned === "object" && assigned.auth !== "certificate") return null;
    const caller = this.of(call);
    return caller !== null && caller.authRevision > outdated.authRevision ? caller : null;
  }

  /** Identifies the sender whether or not auth is enabled. An invalid token is ignored. */
  principalOf(call: CallOrigin): Principal {
    const assigned = this.#assigned.get(call.peer);
    if (assigned === "system") return SYSTEM_PRINCIPAL;
    if (assigned !== undefined) {
      const { passwordRevision: _, ...principal } = assigned;
      return { ...principal, auth: assigned.auth ?? "basic" };
    }
    if (this.#auth.isEnabled && tokenOf(call) !== undefined) {
      try {
        const user = this.of(call)?.username;
        if (user) return { user, auth: "token" };
      } catch (error) {
        if (!(error instanceof RequestError)) throw error;
      }
    }
    return certificatePrincipal(call.peer.tlsCommonName);
  }

  /** Returns the user named by the connection's certificate, if certificate auth applies. */
  #certified(call: CallOrigin): Caller | null {
    const user = certificateUser(call.peer.tlsCommonName, {
      isTrusted: this.#options.trustsCertificates,
      // As in etcd, only a gateway counts: gRPC clients behind a service mesh rely on its certificate.
      // The member's own gateway is not a proxy, and has checked the request's headers.
      isForwarded:
        call.metadata("grpcgateway-accept") !== undefined && !(call.peer instanceof GatewayPeer),
    });
    return user === null ? null : this.#byName(user);
  }

  /**
   * Like `of`, for a token forwarded by another member. `text` is "" if there is no token. Simple
   * tokens, which are issued through the log, are accepted even if clients receive a different
   * token type.
   */
  ofPassedToken(text: string): Caller | null {
    if (!this.#auth.isEnabled) return null;
    if (text === "") return NO_CALLER;
    const token = withoutBearer(text);
    const caller = this.#byLogToken(token) ?? this.#bySignedToken(token);
    if (caller === undefined) throw new RequestError("InvalidAuthToken");
    return caller;
  }

  /** Returns undefined with --auth-token=simple. @throws RequestError InvalidAuthToken. */
  #bySignedToken(token: string): Caller | undefined {
    const caller = this.#tokens?.callerOf(token);
    if (caller !== undefined && caller.authRevision < this.#auth.tokenRevision(caller.username))
      throw new RequestError("InvalidAuthToken");
    return caller;
  }

  #byLogToken(token: string): Caller | null {
    const username = this.#auth.tokens.use(token, this.#options.nowMs());
    return username === undefined ? null : this.#byName(username);
  }

  #byName(username: string): Caller {
    const authRevision = this.#auth.revision;
    if (authRevision !== this.#namedRevision || this.#named.size >= MAX_NAMED_CALLERS) {
      this.#named.clear();
      this.#namedRevision = authRevision;
    }
    let caller = this.#named.get(username);
    if (caller === undefined) {
      caller = { username, authRevision };
      this.#named.set(username, caller);
    }
    return caller;
  }

  /**
   * Authorizes an operation that any user may perform.
   * @throws RequestError InvalidAuthToken, UserEmpty.
   */
  known(call: CallOrigin): Caller | null {
    const caller = this.of(call);
    if (caller !== null) this.#auth.checkKnown(caller);
    return caller;
  }

  /**
   * Like `known`, but also rejects a signed token from before the last change of users or roles.
   * etcd checks that only for access to keys. Kvorum's own routes and methods always do.
   * @throws RequestError InvalidAuthToken, UserEmpty, AuthOldRevision.
   */
  current(call: CallOrigin): Caller | null {
    const caller = this.known(call);
    if (caller !== null && caller.authRevision < this.#auth.revision) {
      throw new RequestError("AuthOldRevision");
    }
    return caller;
  }

  /**
   * Authorizes an operation that requires the root role.
   * @throws RequestError InvalidAuthToken, UserEmpty, UserNotFound, PermissionDenied.
   */
  admin(call: CallOrigin): Caller | null {
    const caller = this.of(call);
    if (caller !== null) this.#auth.checkAdmin(caller);
    return caller;
  }
}

export function tokenOf(call: CallOrigin): string | undefined {
  const text = call.metadata("token") ?? call.metadata("authorization");
  return text === undefined ? undefined : withoutBearer(text);
}

export function withoutBearer(text: string): string {
  return text.startsWith(BEARER) ? text.slice(BEARER.length) : text;
}
