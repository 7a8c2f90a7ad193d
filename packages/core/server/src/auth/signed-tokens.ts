/**
 * Self-contained tokens: JSON Web Tokens (RFC 7519) in compact serialization, signed with the one
 * configured algorithm. docs/spec/api.md 8.3.
 *
 *   base64url({"alg":"RS256","typ":"JWT"}) "." base64url(claims) "." base64url(signature)
 *   claims: username (string), revision (number), exp (Unix seconds); nbf is honored if present
 *
 * The only state is a cache of verified tokens. Until a token expires, it is valid on every member
 * that has the key. Any change to users or roles makes the token stale, because authorization uses
 * the token's revision rather than the current one. The algorithm in the header must match the
 * configured algorithm, and is never used to select one.
 *
 * Signing and verification use Node's crypto synchronously, which takes about 50 us for an uncached
 * token.
 */

import { constants, createHmac, type KeyObject, sign, timingSafeEqual, verify } from "node:crypto";
import { RENEWED_TOKEN_CLAIM, RequestError } from "@kvorum/proto";
import type { Caller } from "@kvorum/store";
import { MAX_VERIFIED_TOKENS } from "./limits.ts";

/** Issues and validates tokens that do not come from the log. */
export interface TokenAuthority {
  /**
   * Issues a token for an authenticated user.
   * @param isRenewal - marks the token for `isRenewedToken`.
   * @throws RequestError.
   */
  issue(username: string, revision: number, isRenewal?: boolean): string;
  /**
   * Returns the token's user and auth revision.
   * @throws RequestError InvalidAuthToken.
   */
  callerOf(token: string): Caller;
}

/** The token authority for --auth-token="". It issues no tokens and rejects all tokens. */
export const noTokens: TokenAuthority = {
  issue: () => {
    throw new RequestError("AuthFailed");
  },
  callerOf: () => {
    throw new RequestError("InvalidAuthToken");
  },
};

/** The algorithm is EdDSA, or RS, PS, ES or HS followed by 256, 384 or 512. */
export interface SignedTokenOptions {
  readonly algorithm: string;
  /** Null if this member can only verify tokens. */
  readonly signingKey: KeyObject | null;
  readonly verifyingKey: KeyObject;
  readonly ttlSeconds: number;
  /** Unix time. */
  readonly wallMs: () => number;
}

interface Verified {
  readonly caller: Caller;
  readonly notBeforeSeconds: number;
  readonly expirySeconds: number;
}

const BASE64_URL = /^[A-Za-z0-9_-]+$/;

export class SignedTokens implements TokenAuthority {
  readonly #options: SignedTokenOptions;
  readonly #verified = new Map<string, Verified>();

  constructor(options: SignedTokenOptions) {
    this.#options = options;
  }

  /** @throws RequestError VerifyOnlyKey if there is no signing key. */
  issue(username: string, revision: number, isRenewal = false): string {
    const { algorithm, signingKey, ttlSeconds, wallMs } = this.#options;
    if (signingKey === null) throw new RequestError("VerifyOnlyKey");
    const exp = Math.floor(wallMs() / 1000) + ttlSeconds;
    const claims = { ...(isRenewal && RENEWED_TOKEN_CLAIM), exp, revision, username };
    const text = `${encoded({ alg: algorithm, typ: "JWT" })}.${encoded(claims)}`;
    return `${text}.${signature(algorithm, signingKey, text).toString("base64url")}`;
  }

  callerOf(token: string): Caller {
    let verified = this.#verified.get(token);
    if (verified === undefined) {
      verified = this.#verify(token);
      if (this.#verified.size >= MAX_VERIFIED_TOKENS) this.#verified.clear();
      this.#verified.set(token, verified);
    }
    const nowSeconds = this.#options.wallMs() / 1000;
    if (nowSeconds >= verified.expirySeconds || nowSeconds < verified.notBeforeSeconds) {
      this.#verified.delete(token);
      throw new RequestError("InvalidAuthToken");
    }
    return verified.caller;
  }

  #verify(token: string): Verified {
    const invalid = new RequestError("InvalidAuthToken");
    const parts = token.split(".");
    if (parts.length !== 3 || !parts.every((part) => BASE64_URL.test(part))) throw invalid;
    const [head, body, sealed] = parts as [string, string, string];
    const { algorithm, verifyingKey } = this.#options;
    const header = decoded(head);
    if (header === null || header["alg"] !== algorithm || "crit" in header) throw invalid;
    if (!isSealed(algorithm, verifyingKey, `${head}.${body}`, Buffer.from(sealed, "base64url"))) {
      throw invalid;
    }
    const claims = decoded(body);
    if (claims === null) throw invalid;
    const { username, revision, exp, nbf } = claims;
    if (typeof username !== "string" || !Number.isSafeInteger(revision)) throw invalid;
    if (exp !== undefined && typeof exp !== "number") throw invalid;
    if (nbf !== undefined && typeof nbf !== "number") throw invalid;
    return {
      caller: { username, authRevision: revision as number },
      notBeforeSeconds: nbf ?? Number.NEGATIVE_INFINITY,
      expirySeconds: exp ?? Number.POSITIVE_INFINITY,
    };
  }
}

function encoded(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString("base64url");
}

function decoded(part: string): { readonly [name: string]: unknown } | null {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, "base64url").toString("utf8"));
    const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
    return isObject ? (value as { [name: string]: unknown }) : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

function signature(algorithm: string, key: KeyObject, text: string): Buffer {
  const hash = hashOf(algorithm);
  if (algorithm.startsWith("HS")) return createHmac(hash!, key).update(text).digest();
  return sign(hash, Buffer.from(text), withPadding(algorithm, key));
}

function isSealed(algorithm: string, key: KeyObject, text: string, sealed: Buffer): boolean {
  const hash = hashOf(algorithm);
  if (algorithm.startsWith("HS")) {
    const expected = createHmac(hash!, key).update(text).digest();
    return expected.length === sealed.length && timingSafeEqual(expected, sealed);
  }
  return verify(hash, Buffer.from(text), withPadding(algorithm, key), sealed);
}

/** Returns the algorithm's digest name, or null for EdDSA, which hashes internally. */
function hashOf(algorithm: string): string | null {
  return algorithm === "EdDSA" ? null : `sha${algorithm.slice(2)}`;
}

function withPadding(algorithm: string, key: KeyObject) {
  if (algorithm.startsWith("PS")) {
    return {
      key,
      padding: constants.RSA_PKCS1_PSS_PADDING,
      saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
    };
  }
  // JWT does not use the usual DER encoding for ECDSA signatures.
  return algorithm.startsWith("ES") ? { key, dsaEncoding: "ieee-p1363" as const } : { key };
}
