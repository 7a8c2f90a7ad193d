/** Validates the TLS options that an application passes in memory. */

import { decodeLossy } from "@kvorum/base";
import {
  decodePrivateKey,
  looksLikeDer,
  parseCaBundle,
  parseKeyPair,
  type TlsInput,
  TlsInputError,
} from "./credentials.ts";
import { encodeCertificates } from "./pem.ts";

/** Canonical PEM. `cert` and `key` are both present or both absent. */
export interface TlsCredentials {
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
}

/**
 * Matches a likely file path. Strings too long to match are never echoed in an error, because they
 * might be key material.
 */
const PATH = /^[^\n]{1,255}\.(pem|crt|cer|cert|der|key)$/i;

/**
 * Converts `tls.ca`, `tls.cert` and `tls.key` to canonical PEM. Each option may be a PEM string,
 * the bytes of a PEM file in UTF-8 or UTF-16, or the bytes of a DER file. `ca` may also be an array
 * of such values.
 * @throws TypeError if an option is invalid, for example if it is a file path. The message names
 *   the option and the expected value.
 */
export function normalizeTlsCredentials(options: {
  readonly ca?: unknown;
  readonly cert?: unknown;
  readonly key?: unknown;
}): TlsCredentials {
  // The options may be getters that read files, so each is read once.
  const [ca, cert, key] = [options.ca ?? null, options.cert ?? null, options.key ?? null];
  if ((cert === null) !== (key === null))
    throw new TypeError("tls.cert and tls.key must be set together");
  try {
    return {
      ...(ca === null ? {} : { ca: caBundle(ca) }),
      ...(cert === null ? {} : parseKeyPair(toPem("tls.cert", cert), toPem("tls.key", key))),
    };
  } catch (cause) {
    throw cause instanceof TlsInputError ? new TypeError(cause.message, { cause }) : cause;
  }
}

function caBundle(ca: unknown): Buffer {
  const parts: readonly unknown[] = Array.isArray(ca) ? ca : [ca];
  if (parts.length === 0) throw new TypeError("tls.ca must not be an empty array");
  return Buffer.concat(
    parts.map((part) => parseCaBundle(toPem("tls.ca", part), { isLenient: true })),
  );
}

function toPem(name: "tls.ca" | "tls.cert" | "tls.key", value: unknown): TlsInput {
  if (typeof value !== "string" && !(value instanceof Uint8Array)) {
    throw new TypeError(`${name} must be a PEM string, or the bytes of a PEM or DER file`);
  }
  if (typeof value === "string" && !value.includes("-----BEGIN")) {
    const path = PATH.test(value) ? JSON.stringify(value) : "path";
    throw new TypeError(
      `${name} must be the contents of a PEM or DER file, not a path or other text: pass readFileSync(${path})`,
    );
  }
  const bytes = Buffer.from(value);
  if (!looksLikeDer(bytes)) return { name, bytes: Buffer.from(cleanText(bytes)) };
  if (name !== "tls.key") return { name, bytes: encodeCertificates([bytes]) };
  const pem = decodePrivateKey(bytes)?.export({ type: "pkcs8", format: "pem" });
  return { name, bytes: pem === undefined ? bytes : Buffer.from(pem) };
}

/** Decodes UTF-16 and removes byte order marks, including marks between concatenated files. */
function cleanText(bytes: Buffer): string {
  return decodeLossy(bytes).replaceAll("\uFEFF", "");
}
