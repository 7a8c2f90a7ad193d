/** Converts the flags of `kvorum init` to the options in an inventory. */

import { randomBytes } from "node:crypto";
import { fileURLToPath } from "node:url";
import { quoteText } from "@kvorum/base";
import { badArguments, type FlagSet } from "@kvorum/command-kit";
import type { Inventory, Member } from "../cluster/inventory.ts";
import { parseAlternativeName, parseListenAddress } from "../cluster/names.ts";

const DEFAULT_PORT = 2379;
/** Leaves the default port to a single member on the same host. */
const DEFAULT_LOCAL_PORT = 12_379;

/** Returns the inventory of a new cluster, without members. */
export function newInventory(flags: FlagSet): Inventory {
  const isLocal = flags.bool("local");
  return withOptions(flags, {
    id: randomBytes(4).toString("hex"),
    isLocal,
    isForKubernetes: flags.bool("kubernetes"),
    hasGatewayCertAuth: true,
    backupUrl: "",
    settings: {},
    alternativeNames: [],
    port: isLocal ? DEFAULT_LOCAL_PORT : DEFAULT_PORT,
    members: [],
  });
}

/** Applies the flags that are set. They affect only the members that are written from now on. */
export function withOptions(flags: FlagSet, inventory: Inventory): Inventory {
  const fixed = { local: inventory.isLocal, kubernetes: inventory.isForKubernetes };
  for (const [name, value] of Object.entries(fixed)) {
    if (flags.isChanged(name) && flags.bool(name) !== value) {
      throw badArguments(`--out has a cluster that was created with --${name}=${value}`);
    }
  }
  const names = [...inventory.alternativeNames, ...flags.list("san")].map(parseAlternativeName);
  const port = flags.counter("port") || inventory.port;
  return { ...inventory, alternativeNames: [...new Set(names)], port };
}

/** Returns the address that `--listen` sets for each new member, by name. */
export function listenAddresses(
  flags: FlagSet,
  isLocal: boolean,
  added: readonly Member[],
): Map<string, string> {
  const addresses = new Map<string, string>();
  for (const item of flags.list("listen")) {
    if (isLocal) throw badArguments("--listen does not apply to a --local cluster");
    const separator = item.indexOf("=");
    const address = parseListenAddress(item.slice(separator + 1));
    const members = added.filter(({ name }) => separator < 0 || name === item.slice(0, separator));
    if (members.length === 0)
      throw badArguments(`--listen: ${quoteText(item)} names no new member`);
    for (const { name } of members) {
      if (separator >= 0 || !addresses.has(name)) addresses.set(name, address);
    }
  }
  return addresses;
}

export function checkBackupUrl(url: string): string {
  if (isBackupUrl(url)) return url;
  throw badArguments(
    "--backup-url must be file:///DIRECTORY or s3://BUCKET/PREFIX, without credentials",
  );
}

function isBackupUrl(url: string): boolean {
  if (/[?#]|\/\.\.?(\/|$)/.test(url)) return false;
  if (!url.startsWith("file:///")) return /^s3:\/\/[A-Za-z\d][\w.-]+(\/|$)/.test(url);
  try {
    return /^\/\P{C}+$/u.test(fileURLToPath(url));
  } catch {
    // The URL has an invalid percent escape.
    return false;
  }
}
