/** The short subcommands of `kvorum service` that change the catalog. */

import {
  CatalogError,
  checkName,
  checkNodeName,
  type HealthState,
  type InstanceName,
  importKey,
  importLockName,
  remotePrefix,
  servicePermissions,
} from "@kvorum/catalog";
import type { Session } from "@kvorum/feature-kit/command";
import type { Key, KeyRange } from "@kvorum/library";
import { type Catalog, defineCatalogRun, openCatalog } from "../catalog-session.ts";

/** @param action - returns a description of the result, such as "drained". */
function instanceCommand(
  action: (catalog: Catalog, name: InstanceName, session: Session) => Promise<string>,
) {
  return defineCatalogRun(async (session) => {
    const [service = "", id = ""] = session.args;
    const result = await action(await openCatalog(session), { service, id }, session);
    session.print({ service, id, result }, [`${service}/${id}: ${result}`]);
  });
}

export const deregister = instanceCommand(async ({ writer }, name) => {
  if (await writer.deregister(name)) return "deregistered";
  throw new CatalogError("NotFound", `${name.service}/${name.id} is not registered`);
});

export const drain = instanceCommand(async ({ writer }, name, { flags }) => {
  await writer.drain(name, flags.string("reason"));
  return "drained";
});

export const resume = instanceCommand(async ({ writer }, name) => {
  await writer.resume(name);
  return "resumed";
});

export const beat = instanceCommand(async ({ writer }, name, { flags }) => {
  const state = flags.string("state") as HealthState;
  await writer.beat(name, flags.string("check") || null, { state, reason: flags.string("reason") });
  return state;
});

export const grant = defineCatalogRun(async (session) => {
  const [role = "", service = ""] = session.args;
  checkName("the service name", service);
  const nodes = session.flags.list("node").map((node) => checkNodeName("the node name", node));
  const { etcd, layout } = await openCatalog(session);
  const isReadOnly = session.flags.bool("read-only");
  const permissions = servicePermissions({
    service,
    listingPrefix: layout.prefix,
    isReadOnly,
    nodes,
  });
  const rows: string[][] = [];
  for (const one of permissions) {
    const selection: Key | KeyRange = "key" in one ? one.key : { prefix: one.prefix };
    await etcd.auth.grantPermission(role, one.access, selection);
    rows.push([one.access, "key" in one ? one.key : `${one.prefix}*`]);
  }
  session.print({ role, permissions }, [{ header: ["access", "keys"], rows }]);
});

export const unimport = defineCatalogRun(async (session) => {
  const datacenter = checkName("the data center", session.args[0]);
  const { etcd } = await openCatalog(session);
  const key = importKey(datacenter);
  const outcome = await etcd.transaction({
    if: [{ key: { prefix: `${importLockName(datacenter)}/` }, exists: false }],
    do: [
      { delete: key },
      { delete: { prefix: `${key}/` } },
      { delete: { prefix: remotePrefix(datacenter) } },
    ],
  });
  if (!outcome.succeeded)
    throw new CatalogError("Conflict", `an agent still imports ${datacenter}; stop it first`);
  if (outcome.results[0].count === 0)
    throw new CatalogError("NotFound", `the data center ${datacenter} is not imported`);
  session.print({ datacenter, result: "removed" }, [`${datacenter}: removed`]);
});
