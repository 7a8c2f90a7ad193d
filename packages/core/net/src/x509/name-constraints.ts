/**
 * Name constraints (RFC 5280, 4.2.1.10). As in Go, they apply to the subject alternative names of
 * every certificate below the constrained CA, and never to a subject or its common name.
 */

import { quoteText } from "@kvorum/base";
import type { Certificate } from "./certificate.ts";
import type { NameConstraints } from "./extensions.ts";
import {
  canonicalIp,
  formatIp,
  type GeneralNames,
  isWellFormedDomain,
  uriHost,
} from "./general-names.ts";

/**
 * Limits the CPU time for checking one certificate against one CA. The number of names multiplied
 * by the number of constraints must not exceed this value.
 */
const MAX_COMPARISONS = 250_000;

/** Describes the first violation in a chain (leaf first), or returns null if there is none. */
export function nameConstraintViolation(chain: readonly Certificate[]): string | null {
  for (const [index, { extensions }] of chain.entries()) {
    if (extensions.nameConstraints === null) continue;
    for (const below of chain.slice(0, index)) {
      const violation = check(below.extensions.alternativeNames, extensions.nameConstraints);
      if (violation !== null) return violation;
    }
  }
  return null;
}

function check(names: GeneralNames, { permitted, excluded }: NameConstraints): string | null {
  if (count(names) * (count(permitted) + count(excluded)) > MAX_COMPARISONS) {
    return "too many names and constraints to compare";
  }
  const malformed =
    names.dnsNames.find((name) => !isWellFormedDomain(name)) ??
    names.uris.find((uri) => uriHost(uri) === "" || canonicalIp(uriHost(uri)) !== null) ??
    names.emails.find((email) => !/^[^@]+@[^@]+$/.test(email) || !isWellFormedDomain(email));
  if (malformed !== undefined) {
    return `${quoteText(malformed)} cannot be matched against constraints`;
  }
  const checkType = <T extends string | Buffer>(
    type: string,
    select: (from: GeneralNames) => readonly T[],
    isWithin: (name: T, constraint: T) => boolean,
    overlaps = isWithin,
  ): string | null => {
    const allowed = select(permitted);
    for (const name of select(names)) {
      const label = `${type} ${quoteText(typeof name === "string" ? name : formatIp(name))}`;
      if (allowed.length > 0 && !allowed.some((constraint) => isWithin(name, constraint))) {
        return `${label} is not permitted by any constraint`;
      }
      if (select(excluded).some((constraint) => overlaps(name, constraint))) {
        return `${label} is excluded by constraint`;
      }
    }
    return null;
  };
  return (
    checkType("IP address", (from) => from.ipAddresses, isInNetwork) ??
    checkType("DNS name", (from) => from.dnsNames, isInDomain, overlapsDomain) ??
    checkType(
      "URI",
      (from) => from.uris,
      (uri, domain) => isInDomain(uriHost(uri), domain),
      (uri, domain) => overlapsDomain(uriHost(uri), domain),
    ) ??
    checkType("email address", (from) => from.emails, matchesMailbox)
  );
}

function count({ dnsNames, ipAddresses, emails, uris }: GeneralNames): number {
  return dnsNames.length + ipAddresses.length + emails.length + uris.length;
}

function isInNetwork(address: Buffer, network: Buffer): boolean {
  const { length } = address;
  return (
    network.length === 2 * length &&
    address.every((byte, i) => ((byte ^ network[i]!) & network[length + i]!) === 0)
  );
}

/** `example.com` covers itself and its subdomains; `.example.com` covers only the subdomains. */
function isInDomain(anyCaseName: string, anyCaseDomain: string): boolean {
  const [name, domain] = [anyCaseName.toLowerCase(), anyCaseDomain.toLowerCase()];
  if (domain === "" || name === domain) return true;
  return name.endsWith(domain.startsWith(".") ? domain : `.${domain}`);
}

/**
 * Whether `name` can match a host in `domain`. For example, `*.example.com` is not inside
 * `secret.example.com`, but it would match that host.
 */
function overlapsDomain(name: string, domain: string): boolean {
  const parent = (text: string): string => text.toLowerCase().replace(/^[^.]*/, "");
  const sharesParent =
    name.startsWith("*") && parent(name) !== "" && parent(name) === parent(domain);
  return sharesParent || isInDomain(name, domain);
}

function matchesMailbox(email: string, constraint: string): boolean {
  // Quoting does not change the local part.
  const split = (mailbox: string): string[] => mailbox.replace(/["\\]/g, "").split("@");
  const [local, domain = ""] = split(email);
  if (!constraint.includes("@")) return isInDomain(domain, constraint);
  const [wantedLocal, wantedDomain = ""] = split(constraint);
  return local === wantedLocal && domain.toLowerCase() === wantedDomain.toLowerCase();
}
