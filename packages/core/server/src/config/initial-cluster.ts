/**
 * Parses --initial-cluster (`name=url,name=url`) and checks that it is consistent with the member
 * being started. docs/spec/etcd-command.md 2.2 and 6.4.
 */

import { compareText } from "@kvorum/store";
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

/** @throws ValueError for the first invalid URL. */
export function parseInitialCluster(text: string): InitialCluster {
  const members = new Map<string, ServerUrl[]>();
  for (const untrimmed of text.split(",")) {
    const part = untrimmed.trim();
    if (part === "") continue;
    const equals = part.indexOf("=");
    const name = equals < 0 ? part : part.slice(0, equals);
    const url = parseServerUrl(equals < 0 ? "" : part.slice(equals + 1));
    const urls = members.get(name);
    if (urls === undefined) members.set(name, [url]);
    else urls.push(url);
  }
  for (const urls of members.values()) urls.sort((a, b) => compareText(a.text, b.text));
  return members;
}
