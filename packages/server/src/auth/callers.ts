/**
 * Who calls: the user of a token, or of a client certificate, or nobody. docs/spec/api.md 8.4.
 *
 * Without auth nobody is asked: `of` gives null, and nothing is checked. A simple token names the
 * index of the log that it rests on; while this member has not applied that, the token cannot be
 * judged (`isEarly`), and the call waits for a read index, after which every token that a member
 * ever gave out is known here. A signed token (--auth-token=jwt) is judged by itself.
 */

import type { CallContext, Peer } from "@kvorum/http2";
import { RequestError } from "@kvorum/proto";
import { type Auth, type Caller, tokenIndex } from "@kvorum/store";
import { MAX_NAMED_CALLERS } from "./limits.ts";
import type { TokenAuthority } from "./signed-tokens.ts";

const BEARER = "Bearer ";
const NOBODY: Caller = { username: "", authRevision: 0 };

/** The member itself, which has every permission, or a user who has already been authenticated. */
export type Identity = "system" | { readonly user: string };

/** The parts of a call that identify its caller. */
type Credentials = Pick<CallContext, "metadata" | "peer">;

export interface CallersOptions {
  readonly auth: Auth;
  readonly appliedIndex: () => number;
  /** Monotonic. */
  readonly nowMs: () => number;
  /** Unless --auth-token=simple: then no other tokens are valid. */
  readonly tokens?: TokenAuthority | null;
  /** --client-cert-auth: the common name of a certificate is a user. */
  readonly trustsCertificates: boolean;
}

export class Callers {
  readonly #options: CallersOptions;
  readonly #auth: Auth;
  readonly #tokens: TokenAuthority | null;
  /** Callers of the current auth revision by name, so that a busy one costs no object a call. */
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

  /** The token of the call is one that this member may not have heard of yet. */
  isEarly(call: Credentials): boolean {
    if (!this.#auth.isEnabled || this.#tokens !== null) return false;
    const token = tokenOf(call);
    if (token === undefined || this.#auth.tokens.isKnown(token)) return false;
    const index = tokenIndex(token);
    // Tokens of clusters from 3.5 on name the entry before their own.
    return index !== null && index >= this.#options.appliedIndex();
  }

  /**
   * Whom the call comes from, with the auth revision that counts for it; the name is empty for
   * nobody. Null while auth is off. @throws RequestError InvalidAuthToken.
   */
  of(call: Credentials): Caller | null {
    const auth = this.#auth;
    if (!auth.isEnabled) return null;
    const assigned = this.#assigned.get(call.peer);
    if (assigned === "system") return auth.rootCaller;
    if (assigned !== undefined) return this.#byName(assigned.user);
    const token = tokenOf(call);
    if (token !== undefined) {
      if (this.#tokens !== null) return this.#tokens.callerOf(token);
      const caller = this.#byLogToken(token);
      if (caller === null) throw new RequestError("InvalidAuthToken");
      return caller;
    }
    return this.#certified(call) ?? NOBODY;
  }

  /**
   * Whom an entry of the call is checked for. Auth that is off here may be on when the entry is
   * applied: a certificate's user counts then too. Who has a token gets a new one, and comes back.
   * @param caller - what `of` gave for the call.
   */
  ofEntry(call: Credentials, caller: Caller | null): Caller | null {
    if (caller !== null || !this.#options.trustsCertificates) return caller;
    return tokenOf(call) === undefined ? this.#certified(call) : null;
  }

  /** The user that the certificate of the connection names, where it may. */
  #certified(call: Credentials): Caller | null {
    if (!this.#options.trustsCertificates) return null;
    const { tlsCommonName } = call.peer;
    // The gateway has a certificate of its own, which is no user's.
    const isGateway = call.metadata("grpcgateway-accept") !== undefined;
    return tlsCommonName === null || isGateway ? null : this.#byName(tlsCommonName);
  }

  /**
   * Whom a token names that another member passes on, "" for none: one of the log counts whatever
   * tokens clients get. As `of` otherwise.
   */
  ofPassedToken(text: string): Caller | null {
    if (!this.#auth.isEnabled) return null;
    if (text === "") return NOBODY;
    const token = withoutBearer(text);
    const caller = this.#byLogToken(token) ?? this.#tokens?.callerOf(token);
    if (caller === undefined) throw new RequestError("InvalidAuthToken");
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

  /** For what any user may do. @throws RequestError InvalidAuthToken, UserEmpty. */
  known(call: Credentials): Caller | null {
    const caller = this.of(call);
    if (caller !== null) this.#auth.checkKnown(caller);
    return caller;
  }

  /**
   * For what only role root may do.
   * @throws RequestError InvalidAuthToken, UserEmpty, UserNotFound, PermissionDenied.
   */
  admin(call: Credentials): Caller | null {
    const caller = this.of(call);
    if (caller !== null) this.#auth.checkAdmin(caller);
    return caller;
  }
}

export function tokenOf(call: Credentials): string | undefined {
  const text = call.metadata("token") ?? call.metadata("authorization");
  return text === undefined ? undefined : withoutBearer(text);
}

function withoutBearer(text: string): string {
  return text.startsWith(BEARER) ? text.slice(BEARER.length) : text;
}
