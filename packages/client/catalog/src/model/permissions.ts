/** The permissions that a role needs to register or discover a service. */

import { CHECKERS_PREFIX, NODES_PREFIX, nodeKey, secretsPrefix, servicePrefix } from "./keys.ts";

export interface ServiceGrant {
  readonly service: string;
  readonly listingPrefix: string;
  readonly isReadOnly: boolean;
  /** The nodes as which the role may run an agent. */
  readonly nodes: readonly string[];
}

export type ServicePermission = { readonly access: "read" | "read and write" } & (
  | { readonly prefix: string }
  | { readonly key: string }
);

export function servicePermissions({
  service,
  listingPrefix,
  isReadOnly,
  nodes,
}: ServiceGrant): ServicePermission[] {
  const access = isReadOnly ? "read" : "read and write";
  return [
    { access, prefix: `${listingPrefix}${service}/` },
    { access, prefix: servicePrefix(service) },
    ...(isReadOnly ? [] : [{ access, prefix: secretsPrefix(service) } as const]),
    { access: "read", prefix: CHECKERS_PREFIX },
    { access: "read", prefix: NODES_PREFIX },
    ...nodes.map((node) => ({ access: "read and write" as const, key: nodeKey(node) })),
  ];
}
