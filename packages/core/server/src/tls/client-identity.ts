/**
 * Checks a verified certificate against the allowed names, the remote address and the CRL. The
 * order of the checks and the error messages match etcd's (docs/spec/peer-protocol.md 11).
 *
 * A certificate without IP or DNS names may be used from any address. Any other certificate must
 * list either the remote address or a DNS name that belongs to that address. A name belongs to the
 * address if it resolves to the address, or if the hosts file or a reverse lookup maps the address
 * to the name. In the latter case, `*.` matches any number of labels.
 *
 * DNS is queried even if the hosts file has an entry, because the entry may list only one of the
 * host's networks, or 127.0.1.1.
 */

import { messageOf, quoteText } from "@kvorum/base";
import { type Certificate, canonicalIp, formatIp, matchesHost } from "@kvorum/net";
import type { RevocationList } from "./revocation-list.ts";
import type { RevokedSerials } from "./revoked-serials.ts";

/** The client's identity was rejected. The error message is intended for the log. */
export class IdentityRejected extends Error {
  override readonly name = "IdentityRejected";
}

/**
 * Name lookups for certificate checks. The asynchronous methods reject if they find nothing or the
 * signal is aborted.
 */
export interface NameResolver {
  /**
   * Returns the names that the hosts file lists for an address. DNS is queried only if none of
   * these names matches the certificate.
   */
  listed(address: string): readonly string[];
  /** Returns the names of an address from a reverse DNS lookup. */
  reverse(address: string, signal: AbortSignal): Promise<readonly string[]>;
  /** The IPv4 and IPv6 addresses of a name. */
  addresses(name: string, signal: AbortSignal): Promise<readonly string[]>;
}

export interface IdentityRules {
  readonly allowedCommonNames: readonly string[];
  readonly allowedHostnames: readonly string[];
  /** Disables the check of the remote address. */
  readonly skipsAddress: boolean;
  readonly revoked: RevocationList | null;
}

/** @throws IdentityRejected if allowed names are configured and the certificate has none of them */
export function checkAllowedNames(
  leaf: Certificate,
  rules: Pick<IdentityRules, "allowedCommonNames" | "allowedHostnames">,
): void {
  const { allowedCommonNames, allowedHostnames } = rules;
  const isAllowed =
    allowedCommonNames.length > 0
      ? allowedCommonNames.includes(leaf.commonName)
      : allowedHostnames.length === 0 || allowedHostnames.some((name) => matchesHost(leaf, name));
  if (!isAllowed) throw new IdentityRejected("client certificate authentication failed");
}

/**
 * Returns true if the certificate may be used from the address, or null if name lookups are needed
 * to decide.
 * @throws IdentityRejected if the certificate is rejected regardless of any lookup
 */
export function fitsAddress(leaf: Certificate, address: string): true | null {
  const { dnsNames, ipAddresses } = leaf.extensions.alternativeNames;
  if (dnsNames.length + ipAddresses.length === 0 || matchesHost(leaf, address)) return true;
  if (dnsNames.length > 0) return null;
  throw new IdentityRejected(
    `x509: certificate is valid for ${ipAddresses.map(formatIp).join(", ")}, not ${address}`,
  );
}

/** @throws IdentityRejected unless one of the certificate's DNS names belongs to the address */
export async function checkAddressByName(
  leaf: Certificate,
  address: string,
  resolver: NameResolver,
  signal: AbortSignal,
): Promise<void> {
  const { dnsNames } = leaf.extensions.alternativeNames;
  const wildcards = dnsNames.filter((name) => name.startsWith("*."));
  const exact = dnsNames.filter((name) => !name.startsWith("*."));
  const failures: string[] = [];
  const tryLookup = async (found: Promise<readonly string[]>): Promise<readonly string[]> => {
    try {
      return await found;
    } catch (error) {
      failures.push(messageOf(error));
      return [];
    }
  };
  const hasOneOf = (ownNames: readonly string[]): boolean =>
    ownNames
      .map(canonicalName)
      .some(
        (own) =>
          exact.some((name) => canonicalName(name) === own) ||
          wildcards.some((name) => own.endsWith(canonicalName(name).slice(1))),
      );
  if (hasOneOf(resolver.listed(address))) return;
  if (hasOneOf(await tryLookup(resolver.reverse(address, signal)))) return;
  for (const name of exact) {
    signal.throwIfAborted();
    if ((await tryLookup(resolver.addresses(name, signal))).includes(address)) return;
  }
  const quoted = dnsNames.map(quoteText).join(" ");
  const reason = failures.length === 0 ? "" : ` (${failures.join(", ")})`;
  throw new IdentityRejected(
    `tls: ${quoteText(address)} does not match any of DNSNames [${quoted}]${reason}`,
  );
}

function canonicalName(name: string): string {
  return name.toLowerCase().replace(/\.$/, "");
}

/** @throws IdentityRejected if one of the presented certificates is revoked */
export function checkRevocation(
  presented: readonly Pick<Certificate, "serialNumber" | "issuerCommonName">[],
  revoked: RevokedSerials,
): void {
  for (const { serialNumber, issuerCommonName } of presented) {
    const isRevoked = revoked.lists.some(
      (list) =>
        (list.issuerCommonName === null || list.issuerCommonName === issuerCommonName) &&
        list.serials.some((part) => part.has(serialNumber)),
    );
    if (!isRevoked) continue;
    const hex = serialNumber.toString(16);
    throw new IdentityRejected(
      `transport: certificate serial ${hex.length % 2 === 0 ? "" : "0"}${hex} revoked`,
    );
  }
}

/**
 * Normalizes an IP address by removing its zone. For an IPv4 client on a dual-stack socket, also
 * removes the IPv6 prefix.
 */
export function plainAddress(address: string): string {
  return canonicalIp(address) ?? address;
}
