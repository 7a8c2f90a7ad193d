/**
 * The routes that `--proxy readonly` forwards: those that Go etcd 3.4 serves with GET. Kvorum's own
 * routes also serve v3 keys and snapshots with GET, which such a proxy was never meant to publish.
 */

import { posix } from "node:path";
import { unescape as percentDecode } from "node:querystring";

const ROUTES =
  /^\/((v2|livez|readyz|debug\/pprof)(\/|$)|(version|health|debug\/vars|config\/local\/log)$)/;

/** @param target - the path and query that the member would receive. */
export function isReadOnlyRoute(target: string): boolean {
  const path = percentDecode(target.split(/[?#]/, 1)[0]!);
  // A member resolves dot segments for etcd's routes, but not for the plain API, so check both forms.
  return ROUTES.test(path.replace(/^\/+/, "/")) && ROUTES.test(posix.normalize(path));
}
