/**
 * Decides who sent a request, for every API: gRPC, the gateway, v2 and the routes of extensions.
 * The rules are the same everywhere:
 *
 * - A token or a password takes precedence over the client certificate. If it is invalid, the
 *   request is rejected and does not fall back to the certificate.
 * - A certificate names a user only with --client-cert-auth, and only if the request was not
 *   forwarded. The certificate of a forwarded request belongs to the proxy or the gateway.
 *
 * `Callers` resolves tokens and names against the store, and the APIs check permissions.
 */

import { bytesToUtf8 } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { Auth } from "@kvorum/store";
import type { PasswordCall, Passwords } from "./passwords.ts";

/**
 * The identity of a local call: either the member itself, which has every permission, or a user who
 * has already been authenticated.
 */
export type Identity =
  | "system"
  | {
      readonly user: string;
      /** How the extension authenticated the user. Default: "basic". */
      readonly auth?: "basic" | "certificate" | "token";
      /** If a password or token authenticated the user: `Auth.passwordRevision` at that time. */
      readonly passwordRevision?: number;
      /**
       * The extension has checked the user's permissions itself, so the call may access any key.
       * Logs and rate limits still attribute it to the user.
       */
      readonly isPreauthorized?: boolean;
    };

/** The verified sender of a request, for logs. */
export interface Principal {
  /** Empty for an anonymous request. */
  readonly user: string;
  /** "internal" is the member itself, whose `user` is "system". */
  readonly auth: "token" | "certificate" | "basic" | "internal" | "none";
  /** The call may access any key. See `Identity`. */
  readonly isPreauthorized?: boolean;
}

export const SYSTEM_PRINCIPAL: Principal = { user: "system", auth: "internal" };
const ANONYMOUS: Principal = { user: "", auth: "none" };

/**
 * Returns the principal for a verified client certificate. The certificate identifies its holder
 * even if it grants no permissions.
 */
export function certificatePrincipal(commonName: string | null): Principal {
  return commonName ? { user: commonName, auth: "certificate" } : ANONYMOUS;
}

/** The credentials that a request presents. Only a certificate has already been verified. */
export type Credentials =
  | { readonly kind: "none" }
  | { readonly kind: "certificate"; readonly user: string }
  | { readonly kind: "token"; readonly token: string }
  | { readonly kind: "password"; readonly user: string; readonly password: string }
  /** An Authorization header with an unknown scheme, or a password without a user. */
  | { readonly kind: "malformed" };

/** The parts of an HTTP request that identify its sender. */
export interface HttpSender {
  readonly tlsCommonName: string | null;
  header(name: string): string | undefined;
}

/**
 * Returns the user that a connection's verified certificate authenticates, or null.
 * @param isTrusted - --client-cert-auth
 */
export function certificateUser(
  commonName: string | null,
  { isTrusted, isForwarded }: { readonly isTrusted: boolean; readonly isForwarded: boolean },
): string | null {
  return isTrusted && !isForwarded ? commonName : null;
}

/** Returns the credentials of an HTTP request's connection, ignoring its Authorization header. */
export function certificateCredentials(sender: HttpSender, isTrusted: boolean): Credentials {
  const isForwarded =
    (sender.header("x-forwarded-for") ?? sender.header("forwarded")) !== undefined;
  const user = certificateUser(sender.tlsCommonName, { isTrusted, isForwarded });
  return user === null ? { kind: "none" } : { kind: "certificate", user };
}

/** A browser sends its certificate for any page that makes a request or opens a WebSocket. */
const BROWSER_HEADERS = ["origin", "sec-fetch-site", "sec-websocket-key"];

/**
 * Returns the user that a certificate authenticates in the JSON gateway, or null.
 * @param isTrusted - both --client-cert-auth and --grpc-gateway-cert-auth
 */
export function gatewayCertificateUser(sender: HttpSender, isTrusted: boolean): string | null {
  if (!isTrusted || BROWSER_HEADERS.some((name) => sender.header(name) !== undefined)) return null;
  const credentials = certificateCredentials(sender, isTrusted);
  return credentials.kind === "certificate" ? credentials.user : null;
}

/** Returns the credentials in the Authorization header, or else those of the connection. */
export function httpCredentials(sender: HttpSender, trustsCertificates: boolean): Credentials {
  const header = sender.header("authorization");
  if (header === undefined) return certificateCredentials(sender, trustsCertificates);
  const token = /^bearer +(\S+)$/i.exec(header)?.[1];
  if (token !== undefined) return { kind: "token", token };
  const basic = /^basic +([A-Za-z0-9+/]+={0,2})$/i.exec(header)?.[1];
  if (basic === undefined) return { kind: "malformed" };
  return passwordCredentials(Buffer.from(basic, "base64").toString());
}

/** @param pair - `user:password`. */
export function passwordCredentials(pair: string): Credentials {
  const [, user, password] = /^([^:]+):(.*)$/s.exec(pair) ?? [];
  if (user === undefined || password === undefined) return { kind: "malformed" };
  return { kind: "password", user, password };
}

/** An authenticated sender, in the format that a local call accepts. Empty if it is anonymous. */
export interface Authenticated {
  readonly identity?: Identity;
  readonly metadata?: readonly (readonly [name: string, value: string])[];
}

export interface Accounts {
  /** The v3 users. A snapshot from the leader replaces them. */
  auth(): Pick<Auth, "user" | "passwordRevision">;
  readonly passwords: Passwords;
  /** Resolves when recent changes through other members are applied, or if there is no quorum. */
  catchUp(): Promise<unknown>;
  /** Resolves with an error if the token is invalid, or predates a change of users or roles. */
  checkToken(token: string): Promise<RequestError | null>;
}

/** Verifies credentials against the v3 users. Correct passwords are cached until they change. */
export async function authenticate(
  credentials: Credentials,
  accounts: Accounts,
  call: PasswordCall,
): Promise<Authenticated | RequestError> {
  switch (credentials.kind) {
    case "none":
      return {};
    case "certificate":
      return { identity: { user: credentials.user, auth: "certificate" } };
    case "token":
      return (
        (await accounts.checkToken(credentials.token)) ?? {
          metadata: [["token", credentials.token]],
        }
      );
    case "password":
      return (
        (await checkPassword(credentials, accounts, call)) ?? {
          identity: {
            user: credentials.user,
            passwordRevision: accounts.auth().passwordRevision(credentials.user),
          },
        }
      );
    case "malformed":
      return new RequestError("AuthFailed");
  }
}

async function checkPassword(
  { user, password }: { readonly user: string; readonly password: string },
  { auth, passwords, catchUp }: Accounts,
  call: PasswordCall,
): Promise<RequestError | null> {
  const storedHash = (): string => bytesToUtf8(auth().user(user)?.password ?? new Uint8Array(0));
  try {
    let hash = storedHash();
    let isCorrect = await passwords.verifyBasic(password, hash, call, catchUp);
    if (storedHash() !== hash) {
      hash = storedHash();
      isCorrect = await passwords.verifyBasic(password, hash, call);
    }
    return isCorrect === true && storedHash() === hash ? null : new RequestError("AuthFailed");
  } catch (error) {
    if (error instanceof RequestError) return error;
    throw error;
  }
}
