/** The URL parameters of the Keys page, and the delimiter that turns keys into paths. */

import { signal } from "@preact/signals";
import { href, route } from "../../../navigation/router.ts";
import type { Query } from "../../../text/bytes.ts";
import { readPreference } from "../../../ui/preferences.ts";

export const preferredDelimiter = signal(readPreference("delimiter") ?? "/");

/** An empty delimiter lists the keys without grouping. */
export const delimiter = (): string => route.value.params["delimiter"] ?? preferredDelimiter.value;

export function revisionParam(name: string): number | undefined {
  const text = route.value.params[name] ?? "";
  return /^[1-9]\d{0,14}$/.test(text) ? Number(text) : undefined;
}

/** The past revision that the page shows, or undefined for the present. */
export const viewedRevision = (): number | undefined => revisionParam("revision");

/** A link within the page that keeps the viewed revision, the delimiter and the search. */
export function keysHref(params: Query): string {
  const { revision, delimiter, search, values, under } = route.value.params;
  return href("keys", { revision, delimiter, search, values, under, ...params });
}

/**
 * Returns the prefixes of `path`, shortest first. Includes `path` itself if it ends with the
 * delimiter.
 */
export function ancestorsOf(path: string, separator: string): string[] {
  if (separator === "") return [];
  const segments = path.split(separator).slice(0, -1);
  let prefix = "";
  return segments.map((segment) => (prefix += segment + separator));
}
