/** The signals of the queue items that a worker has settled, whose work may still be running. */

import type { Lease } from "../lease.ts";
import { MAX_SETTLED_SIGNALS } from "../limits.ts";

const controllersByLease = new WeakMap<Lease, AbortController[]>();

/**
 * Aborts `controller` when the live `lease` is lost or released, unless `MAX_SETTLED_SIGNALS` newer
 * controllers have been added by then. The controller must not reference its item.
 */
export function abortWithLease(lease: Lease, controller: AbortController): void {
  const controllers = controllersByLease.get(lease) ?? follow(lease);
  if (controllers.push(controller) > MAX_SETTLED_SIGNALS) controllers.shift();
}

function follow(lease: Lease): AbortController[] {
  const controllers: AbortController[] = [];
  controllersByLease.set(lease, controllers);
  lease.signal.addEventListener("abort", () => {
    for (const controller of controllers.splice(0)) controller.abort(lease.signal.reason);
  });
  return controllers;
}
