/**
 * Consul's lookups ignore the case of service and node names. Here the exact spelling takes
 * precedence, and other spellings match only while auth is off. Permissions are case-sensitive, and
 * a role for `Payments` must not receive the traffic of `payments`.
 */

import type { Instance, Services } from "@kvorum/catalog";
import type { ConsulRequest } from "../http/route.ts";

const ignoresCase = ({ calls }: ConsulRequest): boolean => !calls.host.replica.isAuthEnabled;

/** Returns the instances of the service that the request's path names. */
export function lookUpService(request: ConsulRequest, services: Services): readonly Instance[] {
  const name = request.target.toString();
  const exact = services.instances(name);
  return exact.length === 0 && ignoresCase(request) ? services.instancesInAnyCase(name) : exact;
}

/** Returns the items of the node `name`. */
export function lookUpNode<Item>(
  request: ConsulRequest,
  name: string,
  items: readonly Item[],
  nodeOf: (item: Item) => string,
): Item[] {
  const exact = items.filter((item) => nodeOf(item) === name);
  if (exact.length > 0 || !ignoresCase(request)) return exact;
  const lowercase = name.toLowerCase();
  return items.filter((item) => nodeOf(item).toLowerCase() === lowercase);
}
