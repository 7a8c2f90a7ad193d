/**
 * Loads the keys for `--auth-token=jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=10m`. The
 * flag's syntax has already been validated (config/start-checks.ts). This module reads the files
 * and checks that each key suits the algorithm, including by signing a test token.
 */

import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from "node:crypto";
import { messageOf } from "@kvorum/base";
import { initialSettings } from "../config/flags.ts";
import { parseDurationMs } from "../config/go-values.ts";
import { type SignedTokenOptions, SignedTokens } from "./signed-tokens.ts";

/**
 * Thrown if the JWT options are invalid. The error message matches etcd's, which omits the reason.
 */
export class TokenOptionsError extends Error {
  override readonly name = "TokenOptionsError";
  readonly reason: string;

  constructor(cause: unknown) {
    super("auth: invalid auth options", { cause });
    this.reason = messageOf(cause);
  }
}

const CURVES: { readonly [algorithm: string]: string } = {
  ES256: "prime256v1",
  ES384: "secp384r1",
  ES512: "secp521r1",
};

/**
 * Returns the JWT options, or null for any other token type.
 * @param defaultTtlSeconds - applies if the options have no `ttl`
 * @throws TokenOptionsError.
 */
export function signedTokenOptions(
  authToken: string,
  readFile: (path: string) => Uint8Array,
  defaultTtlSeconds = initialSettings()["auth-token-ttl"],
): Omit<SignedTokenOptions, "wallMs"> | null {
  const [type, ...texts] = authToken.split(",");
  if (type !== "jwt") return null;
  const options = new Map(
    texts.map((text): [string, string] => {
      const equals = text.indexOf("=");
      return equals < 0 ? [text, ""] : [text.slice(0, equals), text.slice(equals + 1)];
    }),
  );
  try {
    const algorithm = options.get("sign-method") ?? "";
    const ttl = options.get("ttl");
    const ttlSeconds = ttl === undefined ? defaultTtlSeconds : parseDurationMs(ttl) / 1000;
    if (!(ttlSeconds > 0)) throw new Error(`ttl ${ttl} is not positive`);
    const read = (name: string): Buffer | null => {
      const path = options.get(name) ?? "";
      return path === "" ? null : Buffer.from(readFile(path));
    };
    const keys = keysOf(algorithm, read("priv-key"), read("pub-key"));
    const made = { algorithm, ttlSeconds, ...keys };
    // A key of the right type may still be too small for the algorithm's hash.
    if (keys.signingKey !== null) new SignedTokens({ ...made, wallMs: () => 0 }).issue("", 0);
    return made;
  } catch (error) {
    throw new TokenOptionsError(error);
  }
}

function keysOf(
  algorithm: string,
  privateText: Buffer | null,
  publicText: Buffer | null,
): { signingKey: KeyObject | null; verifyingKey: KeyObject } {
  if (algorithm.startsWith("HS")) {
    if (privateText === null || privateText.length === 0) throw new Error("no secret in priv-key");
    const key = createSecretKey(privateText);
    return { signingKey: key, verifyingKey: key };
  }
  const signingKey = privateText === null ? null : createPrivateKey(privateText);
  const source = publicText ?? signingKey;
  if (source === null) throw new Error("neither pub-key nor priv-key");
  const verifyingKey = createPublicKey(source as Buffer | KeyObject);
  for (const key of [signingKey, verifyingKey]) if (key !== null) checkKind(algorithm, key);
  if (signingKey !== null && !createPublicKey(signingKey).equals(verifyingKey)) {
    throw new Error("auth: public and private keys don't match");
  }
  return { signingKey, verifyingKey };
}

function checkKind(algorithm: string, key: KeyObject): void {
  const kind = key.asymmetricKeyType;
  const wanted = algorithm === "EdDSA" ? "ed25519" : algorithm.startsWith("ES") ? "ec" : "rsa";
  const curve = key.asymmetricKeyDetails?.namedCurve;
  const isRight = kind === wanted && (wanted !== "ec" || curve === CURVES[algorithm]);
  if (!isRight) throw new Error(`key type ${kind} ${curve ?? ""} cannot be used with ${algorithm}`);
}
