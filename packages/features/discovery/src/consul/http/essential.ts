/** The requests that limits do not apply to. */

import type { Query } from "./query.ts";

/** Heartbeats, removals and probes. */
const ESSENTIAL_PATH =
  /^(agent\/check\/(pass|warn|fail|update)|session\/(renew|destroy)|status)\/|deregister/;

/** A larger transaction is not parsed a second time. */
const MAX_UNLOCK_BYTES = 16 << 10;

export function isEssential(path: string, query: Query, body: Buffer): boolean {
  if (path === "txn") return body.length <= MAX_UNLOCK_BYTES && onlyUnlocks(body.toString());
  return query.has("release") || ESSENTIAL_PATH.test(path);
}

function onlyUnlocks(json: string): boolean {
  // Without an escape, the verb must occur literally.
  if (!json.includes("unlock") && !json.includes("\\u")) return false;
  const verbs: string[] = [];
  try {
    JSON.parse(json, (name, value: unknown) => {
      if (name.toLowerCase() === "verb") verbs.push(String(value));
    });
  } catch {
    // The route reports the invalid body.
    return false;
  }
  return verbs.includes("unlock") && verbs.every((verb) => /^(unlock$|delete|check-)/.test(verb));
}
