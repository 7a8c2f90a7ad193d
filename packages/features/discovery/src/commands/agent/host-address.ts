/** Chooses the address of this host as a Consul agent does. */

import { isIP } from "node:net";
import { defaultRouteAddress, hostInterfaces } from "@kvorum/base/host";
import { CatalogError, checkAddress, invalid } from "@kvorum/catalog";
import { expandTemplate, type HostAddress, isPrivate, isPublic } from "./address-template.ts";
import type { Log } from "./retry.ts";

/** Each setting is an address, a template, or empty. */
export interface AddressSettings {
  readonly advertise: string;
  readonly bind: string;
}

export function hostAddresses(): HostAddress[] {
  const routed = defaultRouteAddress();
  return Object.entries(hostInterfaces()).flatMap(([name, list = []]) =>
    list.map(({ address, cidr }) => ({
      name,
      address,
      prefixLength: Number(cidr?.split("/")[1] ?? 0),
      hasDefaultRoute: list.some((one) => one.address === routed),
    })),
  );
}

/**
 * If a template or `bind_addr` cannot be applied, a host with one IPv4 address uses that address.
 * @throws CatalogError if there is a choice, and the settings do not select exactly one address.
 */
export function chooseAddress(
  { advertise, bind }: AddressSettings,
  all: readonly HostAddress[],
  log: Log,
): string {
  const setting = advertise || bind;
  const ipv4 = all.filter(
    ({ name, address }) =>
      isIP(address) === 4 && !/^lo\d*(?::|$)/.test(name) && !address.startsWith("127."),
  );
  try {
    return applySetting(setting, all, ipv4);
  } catch (error) {
    if (!(error instanceof CatalogError)) throw error;
    const problem = setting === "" ? error.message : `${setting}: ${error.message}`;
    const isLiteral = advertise !== "" && !advertise.includes("{{");
    if (isLiteral || ipv4.length !== 1) throw invalid(`${problem}; choose one with --advertise`);
    log(`${problem}; using this host's only address`);
    return ipv4[0]!.address;
  }
}

function applySetting(
  setting: string,
  all: readonly HostAddress[],
  ipv4: readonly HostAddress[],
): string {
  if (["", "0.0.0.0", "::", "[::]"].includes(setting)) {
    const ipv6 = all.filter(
      (one) => setting.includes(":") && isIP(one.address) === 6 && isPublic(one),
    );
    const found = [ipv6, ipv4.filter(isPrivate)].find(({ length }) => length > 0) ?? ipv4;
    return only(
      "this host has",
      found.map(({ address }) => address),
    );
  }
  const address = only("it selects", expandTemplate(setting, all).match(/\S+/g) ?? []);
  if (checkAddress("the address", address).port !== 0)
    throw invalid("the address must not have a port");
  return address;
}

function only(subject: string, found: readonly string[]): string {
  if (found.length === 1) return found[0]!;
  throw invalid(
    `${subject} ${found.length === 0 ? "no address" : `several addresses (${found.join(", ")})`}`,
  );
}
