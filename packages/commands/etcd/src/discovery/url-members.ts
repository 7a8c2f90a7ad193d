/**
 * v2 discovery. The discovery URL, or token, is a directory in another cluster's v2 API, in which
 * each member registers its name and peer URLs. See docs/spec/v2-api.md 11.
 *
 *   <url>/_config/size   initial cluster size, set by the token's creator
 *   <url>/<member id>    `name=url,name=url` of one initial member
 *
 * The first `size` registrations, in creation order, form the cluster. A later member becomes a
 * proxy for the cluster or exits.
 */

import { withoutUrlPasswords } from "@kvorum/base";
import { type DiscoveredCluster, newBootstrap } from "@kvorum/server";
import type { Logger } from "@kvorum/telemetry";
import { DiscoveryClient, withoutCredentials } from "./discovery-client.ts";
import {
  admittedMembers,
  type Config,
  DiscoveryError,
  hasSlot,
  type InitialMembers,
  logWaiting,
  parseSize,
} from "./registry.ts";
import { SurplusMember } from "./surplus-member.ts";

/**
 * Returns null if discovery fails, after logging the reason.
 *
 * @throws SurplusMember if the cluster is full and the fallback is "proxy".
 */
export async function membersByUrl(config: Config, log: Logger): Promise<DiscoveredCluster | null> {
  try {
    return await new UrlDiscovery(config, log).join();
  } catch (error) {
    if (!(error instanceof DiscoveryError || error instanceof SurplusMember)) throw error;
    if (error instanceof SurplusMember && config.discovery.fallback === "proxy") throw error;
    const { url } = withoutCredentials(config.discovery.url);
    log.fatal("discovery failed", {
      "discovery-url": withoutUrlPasswords(url),
      error: error.message,
    });
    return null;
  }
}

/**
 * Waits, without registering, until all initial members have registered. Returns the cluster as
 * `name=url,name=url`.
 *
 * @throws Error with the reason for the failure.
 */
export async function clusterByUrl(config: Config, log: Logger): Promise<string> {
  return clusterOf(await new UrlDiscovery(config, log).untilComplete());
}

interface Node {
  readonly key: string;
  readonly value?: string;
  readonly createdIndex?: number;
  readonly nodes?: readonly Node[];
}

class UrlDiscovery {
  readonly #log: Logger;
  readonly #token: string;
  readonly #client: DiscoveryClient;
  readonly #url: string;
  readonly #id: string;
  readonly #ownUrls: string;

  constructor(config: Config, log: Logger) {
    const { url, httpProxy } = config.discovery;
    this.#log = log;
    // Use the URL as the token, because Go etcd members also derive their IDs from the URL.
    this.#token = url;
    const { url: service, authorization } = withoutCredentials(url);
    this.#url = apiUrl(service);
    this.#client = new DiscoveryClient({ proxy: httpProxy, authorization, log });
    this.#ownUrls = config.initialAdvertisePeerUrls
      .map(({ text }) => `${config.name}=${text}`)
      .sort()
      .join(",");
    const { memberId } = newBootstrap({
      name: config.name,
      initialCluster: this.#ownUrls,
      initialClusterToken: url,
    });
    this.#id = memberId.toString(16);
  }

  async join(): Promise<DiscoveredCluster> {
    this.#checkPlace(await this.#readInitialMembers());
    const created = await this.#client.send("PUT", `${this.#url}/${this.#id}?prevExist=false`, {
      value: this.#ownUrls,
    });
    if (created.status === 412 && !(created.isRepeated && (await this.#isRegistered()))) {
      throw new DiscoveryError("found duplicate id");
    }
    if (created.status !== 201 && created.status !== 412) {
      throw new DiscoveryError(`not registered: ${created.text}`);
    }
    this.#log.info("member registered itself with the discovery service", { id: this.#id });
    const initialMembers = await this.untilComplete((seen) => this.#checkPlace(seen));
    return { initialCluster: clusterOf(initialMembers), initialClusterToken: this.#token };
  }

  /** Whether this member was already registered by an attempt whose response was lost. */
  async #isRegistered(): Promise<boolean> {
    const { registered } = await this.#readInitialMembers();
    return registered.some(({ id, urls }) => id === this.#id && urls === this.#ownUrls);
  }

  /** @param check - called with the initial members after each poll. */
  async untilComplete(
    check: (initialMembers: InitialMembers) => void = () => {},
  ): Promise<InitialMembers> {
    for (;;) {
      const initialMembers = await this.#readInitialMembers();
      check(initialMembers);
      const { registered, sizeCount, revision } = initialMembers;
      if (registered.length >= sizeCount) return initialMembers;
      logWaiting(this.#log, initialMembers);
      await this.#client.wait(`${this.#url}?wait=true&recursive=true&waitIndex=${revision + 1}`);
    }
  }

  async #readInitialMembers(): Promise<InitialMembers> {
    const size = await this.#client.send("GET", `${this.#url}/_config/size`);
    if (size.status === 404) throw new DiscoveryError("size key not found");
    const sizeText = nodeOf(size.text)?.value ?? "";
    if (size.status !== 200 || nodeOf(size.text) === null) {
      throw new DiscoveryError("bad discovery endpoint");
    }
    const sizeCount = parseSize(sizeText);
    const listing = await this.#client.send("GET", this.#url);
    const nodes = nodeOf(listing.text)?.nodes ?? [];
    const registered = [...nodes]
      .sort((a, b) => (a.createdIndex ?? 0) - (b.createdIndex ?? 0))
      .map(({ key, value = "" }) => ({ id: key.slice(key.lastIndexOf("/") + 1), urls: value }));
    return { sizeCount, registered, revision: listing.index };
  }

  /** @throws SurplusMember if other members have taken all slots. */
  #checkPlace(initialMembers: InitialMembers): void {
    if (hasSlot(initialMembers, this.#id)) return;
    throw new SurplusMember(clusterOf(initialMembers));
  }
}

/** @throws DiscoveryError if two initial members have the same name, or if a member has no URL. */
function clusterOf(initialMembers: InitialMembers): string {
  const members = admittedMembers(initialMembers);
  const odd = members.find((urls) => !/^[^=]+=\w+:\/\//.test(urls));
  if (odd !== undefined) throw new DiscoveryError(`invalid URL in ${JSON.stringify(odd)}`);
  return members.join(",");
}

/** Returns null if `text` is not a v2 API response. */
function nodeOf(text: string): Node | null {
  try {
    return (JSON.parse(text) as { node?: Node } | null)?.node ?? null;
  } catch {
    return null;
  }
}

/**
 * Returns the token's v2 API URL. Adds `/v2/keys` if it is missing, because a service may list
 * tokens directly under its host.
 *
 * @throws DiscoveryError if the URL is invalid.
 */
function apiUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url?.protocol !== "http:" && url?.protocol !== "https:") {
    throw new DiscoveryError(`invalid URL ${JSON.stringify(withoutUrlPasswords(text))}`);
  }
  const path = url.pathname.replace(/\/+$/, "");
  return `${url.origin}${path.startsWith("/v2/keys") ? path : `/v2/keys${path}`}`;
}
