/**
 * Parses --initial-cluster (`name=url,name=url`) and checks that it is consistent with the member
 * being started. docs/spec/etcd-command.md 2.2 and 6.4.
 */

import { ValueError } from "@kvorum/base";
import { compareText, parseInitialCluster as parseUrlsByName, UrlError } from "@kvorum/store";
import { parseServerUrl, type ServerUrl } from "./server-url.ts";

export {
  type BootstrapIdentity,
  bootstrapRejection,
  compareText,
  type ResolveHost,
  urlsDifference,
} from "@kvorum/store";

/** Peer URLs by member name, sorted as strings. */
export type InitialCluster = ReadonlyMap<string, readonly ServerUrl[]>;

/**
 * Uses the same parser as a restore, and splits each URL into its parts.
 * @throws ValueError for an invalid URL.
 */
export function parseInitialCluster(text: string): InitialCluster {
  const split = (urls: readonly string[]) =>
    urls.map((url) => parseServerUrl(url)).sort((a, b) => compareText(a.text, b.text));
  try {
    return new Map([...parseUrlsByName(text)].map(([name, urls]) => [name, split(urls)]));
  } catch (error) {
    throw error instanceof UrlError ? new ValueError(error.message) : error;
  }
}
