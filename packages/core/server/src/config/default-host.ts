/**
 * etcd's adjustments to validated settings. If a member listens on all addresses and still has the
 * default advertised URL, it advertises the address of the default route instead. A custom member
 * name is substituted into the default initial cluster. docs/spec/etcd-command.md 2.
 */

import type { SettingsDraft } from "./draft.ts";
import { DEFAULT_INITIAL_CLUSTER, DEFAULT_NAME } from "./flags.ts";
import { initialClusterOf } from "./server-config.ts";
import { joinUrls, parseServerUrls, type ServerUrl } from "./server-url.ts";

const DEFAULT_PEER_URL = "http://localhost:2380";
const DEFAULT_CLIENT_URL = "http://localhost:2379";

/**
 * Adjusts the advertised URLs and the initial cluster.
 * @param defaultHost - the address of the default route, or null if there is none
 * @returns the substituted host, or null
 */
export function adjustAdvertised(draft: SettingsDraft, defaultHost: string | null): string | null {
  let used: string | null = null;
  if (defaultHost !== null) {
    const { settings } = draft;
    const peer = anyAddress(settings["listen-peer-urls"]);
    if (peer !== null && joinUrls(settings["initial-advertise-peer-urls"]) === DEFAULT_PEER_URL) {
      const urls = parseServerUrls(`${peer.scheme}://${bracketed(defaultHost)}:${peer.port}`);
      draft.adjust("initial-advertise-peer-urls", urls);
      if (settings["initial-cluster"] === DEFAULT_INITIAL_CLUSTER) {
        draft.adjust("initial-cluster", initialClusterOf(settings.name, urls));
      }
      used = defaultHost;
    }
    const client = anyAddress(settings["listen-client-urls"]);
    if (client !== null && joinUrls(settings["advertise-client-urls"]) === DEFAULT_CLIENT_URL) {
      const text = `${client.scheme}://${bracketed(defaultHost)}:${client.port}`;
      draft.adjust("advertise-client-urls", parseServerUrls(text));
      used = defaultHost;
    }
  }
  const { settings } = draft;
  if (settings.name !== DEFAULT_NAME && settings["initial-cluster"] === DEFAULT_INITIAL_CLUSTER) {
    draft.adjust(
      "initial-cluster",
      initialClusterOf(settings.name, settings["initial-advertise-peer-urls"]),
    );
  }
  return used;
}

/** Returns the first URL if its host is the IPv4 wildcard address, or else null. */
function anyAddress(urls: readonly ServerUrl[]): ServerUrl | null {
  const first = urls[0];
  return first !== undefined && first.hostname === "0.0.0.0" ? first : null;
}

function bracketed(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}
