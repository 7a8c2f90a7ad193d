/**
 * Maps Go's TLS cipher suite names to OpenSSL's. docs/spec/etcd-command.md 2 (--cipher-suites).
 *
 * As in Go, the list affects only TLS 1.2. The TLS 1.3 suites are always offered, and the user
 * cannot change the preference order. Suites that this build's OpenSSL has dropped (RC4, 3DES) are
 * still valid names.
 */

import { getCiphers } from "node:tls";

const TLS13_SUITES = [
  "TLS_AES_128_GCM_SHA256",
  "TLS_AES_256_GCM_SHA384",
  "TLS_CHACHA20_POLY1305_SHA256",
] as const;

/** Go names mapped to OpenSSL names, in order of preference. */
const tls12Suites: ReadonlyMap<string, string> = new Map([
  ["TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256"],
  ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"],
  ["TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "ECDHE-ECDSA-AES256-GCM-SHA384"],
  ["TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384"],
  ["TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"],
  ["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-RSA-CHACHA20-POLY1305"],
  ["TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "ECDHE-ECDSA-CHACHA20-POLY1305"],
  ["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "ECDHE-RSA-CHACHA20-POLY1305"],
  ["TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA", "ECDHE-ECDSA-AES128-SHA"],
  ["TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", "ECDHE-RSA-AES128-SHA"],
  ["TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA", "ECDHE-ECDSA-AES256-SHA"],
  ["TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA", "ECDHE-RSA-AES256-SHA"],
  ["TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256", "ECDHE-ECDSA-AES128-SHA256"],
  ["TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256", "ECDHE-RSA-AES128-SHA256"],
  ["TLS_RSA_WITH_AES_128_GCM_SHA256", "AES128-GCM-SHA256"],
  ["TLS_RSA_WITH_AES_256_GCM_SHA384", "AES256-GCM-SHA384"],
  ["TLS_RSA_WITH_AES_128_CBC_SHA", "AES128-SHA"],
  ["TLS_RSA_WITH_AES_256_CBC_SHA", "AES256-SHA"],
  ["TLS_RSA_WITH_AES_128_CBC_SHA256", "AES128-SHA256"],
  ["TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA", "ECDHE-RSA-DES-CBC3-SHA"],
  ["TLS_RSA_WITH_3DES_EDE_CBC_SHA", "DES-CBC3-SHA"],
  ["TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", "ECDHE-ECDSA-RC4-SHA"],
  ["TLS_ECDHE_RSA_WITH_RC4_128_SHA", "ECDHE-RSA-RC4-SHA"],
  ["TLS_RSA_WITH_RC4_128_SHA", "RC4-SHA"],
]);

/**
 * How many of the leading entries in `tls12Suites` Go offers by default. These are the suites with
 * forward secrecy and either AES or ChaCha20.
 */
const DEFAULT_TLS12_COUNT = 12;

/** Whether --cipher-suites accepts `name`. */
export function isCipherSuite(name: string): boolean {
  return tls12Suites.has(name) || (TLS13_SUITES as readonly string[]).includes(name);
}

export interface SuiteChoice {
  /** The value for Node's `ciphers` option. */
  readonly ciphers: string;
  /** Go names of the requested suites that this build lacks. */
  readonly missing: readonly string[];
  /** Whether no usable TLS 1.2 suite remains. */
  readonly isTls13Only: boolean;
}

/**
 * @param names - names accepted by isCipherSuite. An empty list selects Go's defaults.
 * @param available - the suites in this build. If null, all suites are assumed to be available,
 *   which is true of Go's default suites.
 */
export function chooseCipherSuites(
  names: readonly string[],
  available: readonly string[] | null = names.length === 0 ? null : getCiphers(),
): SuiteChoice {
  const all = [...tls12Suites];
  const requested =
    names.length === 0
      ? all.slice(0, DEFAULT_TLS12_COUNT)
      : all.filter(([name]) => names.includes(name));
  const isAvailable = ([, name]: readonly [string, string]): boolean =>
    available === null || available.includes(name.toLowerCase());
  const usable = new Set(requested.filter(isAvailable).map(([, name]) => name));
  return {
    ciphers: [...TLS13_SUITES, ...usable].join(":"),
    missing: requested.filter((suite) => !isAvailable(suite)).map(([name]) => name),
    isTls13Only: usable.size === 0,
  };
}
