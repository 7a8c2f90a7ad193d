/** Logs invalid heartbeats, because their sender often ignores the response until it is unlisted. */

import { BoundedMap } from "@kvorum/base";
import type { Route } from "@kvorum/feature-kit";

const MAX_LOGGED_INSTANCES = 10_000;
const MAX_TEXT_LENGTH = 300;

/** Returns a callback that logs the first heartbeat of each instance that has an invalid field. */
export function logRejectedHeartbeats(): NonNullable<Route["onProblem"]> {
  const logged = new BoundedMap<string, true>({ maxCount: MAX_LOGGED_INSTANCES });
  return ({ status, message }, { variables, host }) => {
    if (status !== 400 && !(status === 404 && message.includes("has no TTL check"))) return;
    const instance = Buffer.from(variables.join("/")).toString("utf8", 0, MAX_TEXT_LENGTH);
    if (logged.has(instance)) return;
    logged.set(instance, true);
    host.log.warn("rejected a heartbeat", { instance, error: message.slice(0, MAX_TEXT_LENGTH) });
  };
}
