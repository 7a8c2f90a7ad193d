/**
 * Checks that --initial-cluster is consistent with the member being started or restored. Error
 * messages match etcd's. docs/spec/etcd-command.md 6.4.
 */

import { messageOf, quoteText } from "@kvorum/base";

/** A peer URL, split into the parts needed for comparison. */
export interface PeerUrl {
  readonly scheme: string;
  /** The host name, without the port or the brackets of an IPv6 address. */
  readonly hostname: string;
  readonly port: string;
  /** The whole URL. */
  readonly text: string;
}

/** Peer URLs by member name, sorted as strings. */
export type PeerUrlsByName = ReadonlyMap<string, readonly PeerUrl[]>;

/** Resolves a host name to an address. On failure, rejects with a message for the operator. */
export type ResolveHost = (hostname: string) => Promise<string>;

export interface BootstrapIdentity {
  readonly name: string;
  /**
   * The initial cluster state. If it is "existing", the member has already been added to the
   * cluster, so its advertised URLs are not checked.
   */
  readonly state: "new" | "existing";
  readonly peerUrls: readonly PeerUrl[];
  readonly cluster: PeerUrlsByName;
}

/**
 * Returns the reason why this member cannot bootstrap or join with this initial cluster, or null if
 * it can. Called only if the member has no data yet. `resolveHost` is used only if the URLs differ
 * as strings.
 */
export async function bootstrapRejection(
  identity: BootstrapIdentity,
  resolveHost: ResolveHost,
): Promise<string | null> {
  const { name, state, peerUrls, cluster } = identity;
  const listed = cluster.get(name);
  if (listed === undefined) {
    return `couldn't find local name ${quoteText(name)} in the initial cluster configuration`;
  }
  const mismatch =
    state === "new" ? await advertisedMismatch({ name, peerUrls, listed }, resolveHost) : null;
  return mismatch ?? duplicateRejection(cluster);
}

function duplicateRejection(cluster: PeerUrlsByName): string | null {
  const seen = new Set<string>();
  for (const urls of cluster.values()) {
    for (const { text } of urls) {
      if (seen.has(text)) {
        return `initial cluster ${formatPeerUrls(cluster)} has duplicate url`;
      }
      seen.add(text);
    }
  }
  return null;
}

async function advertisedMismatch(
  own: {
    readonly name: string;
    readonly peerUrls: readonly PeerUrl[];
    readonly listed: readonly PeerUrl[];
  },
  resolveHost: ResolveHost,
): Promise<string | null> {
  const { name, peerUrls, listed } = own;
  const announced = [...peerUrls].sort((a, b) => compareText(a.text, b.text));
  const difference = await urlsDifference(announced, listed, resolveHost);
  if (difference === null) return null;
  const announcedTexts = new Set(announced.map((url) => url.text));
  const listedTexts = new Set(listed.map((url) => url.text));
  const notAnnounced = listed.filter((url) => !announcedTexts.has(url.text));
  if (notAnnounced.length > 0) {
    const missing = notAnnounced.map((url) => `${name}=${url.text}`).join(",");
    return (
      `--initial-cluster has ${missing} but missing from ` +
      `--initial-advertise-peer-urls=${joined(announced)} (${difference})`
    );
  }
  const notListed = announced.filter((url) => !listedTexts.has(url.text));
  const named = announced.map((url) => `${name}=${url.text}`).join(",");
  return (
    `--initial-advertise-peer-urls has ${joined(notListed)} ` +
    `but missing from --initial-cluster=${named}`
  );
}

/**
 * Describes the first difference between two sets of URLs after resolving host names, or returns
 * null if they match. Both sets must be sorted as strings.
 */
export async function urlsDifference(
  first: readonly PeerUrl[],
  second: readonly PeerUrl[],
  resolveHost: ResolveHost,
): Promise<string | null> {
  if (joined(first) === joined(second)) return null;
  if (first.length !== second.length) {
    return `len(${quoteList(first)}) != len(${quoteList(second)})`;
  }
  let left: readonly string[];
  let right: readonly string[];
  try {
    [left, right] = await Promise.all([
      resolveAll(first, resolveHost),
      resolveAll(second, resolveHost),
    ]);
  } catch (error) {
    if (!(error instanceof UnresolvedUrl)) throw error;
    return error.message;
  }
  for (let i = 0; i < left.length; i++) {
    if (left[i] !== right[i]) {
      return `resolved urls: ${quoteText(left[i]!)} != ${quoteText(right[i]!)}`;
    }
  }
  return null;
}

class UnresolvedUrl extends Error {
  override readonly name = "UnresolvedUrl";

  constructor(url: PeerUrl, cause: unknown) {
    const reason = messageOf(cause);
    super(`failed to resolve ${quoteText(url.text)} (${reason})`, { cause });
  }
}

/** @throws UnresolvedUrl for the first URL whose host has no address. */
async function resolveAll(
  urls: readonly PeerUrl[],
  resolveHost: ResolveHost,
): Promise<readonly string[]> {
  const texts = await Promise.all(
    urls.map(async (url) => {
      if (url.hostname === "localhost" || url.hostname === "" || isAddress(url.hostname)) {
        return url.text;
      }
      let address: string;
      try {
        address = await resolveHost(url.hostname);
      } catch (error) {
        throw new UnresolvedUrl(url, error);
      }
      const host = address.includes(":") ? `[${address}]` : address;
      return `${url.scheme}://${host}:${url.port}`;
    }),
  );
  return texts.sort(compareText);
}

function quoteList(urls: readonly PeerUrl[]): string {
  return `[${urls.map((url) => quoteText(url.text)).join(" ")}]`;
}

/** Formats the initial cluster as etcd does: sorted `name=url` pairs. */
export function formatPeerUrls(cluster: PeerUrlsByName): string {
  const pairs: string[] = [];
  for (const [name, urls] of cluster) {
    for (const url of urls) pairs.push(`${name}=${url.text}`);
  }
  return pairs.sort(compareText).join(",");
}

function joined(urls: readonly PeerUrl[]): string {
  return urls.map((url) => url.text).join(",");
}

/**
 * Whether `hostname` is an IP address. A host name never contains a colon, and never consists only
 * of digits and dots.
 */
function isAddress(hostname: string): boolean {
  return /^[\d.]+$/.test(hostname) || hostname.includes(":");
}

export function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
