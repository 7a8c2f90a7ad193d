import { CatalogError, type CatalogNode, nodeReport } from "@kvorum/catalog";
import type { Session } from "@kvorum/feature-kit/command";
import { readCatalog } from "@kvorum/library/catalog";
import { type Catalog, defineCatalogRun, openCatalog } from "../catalog-session.ts";

export const list = defineCatalogRun(async (session) => {
  const { etcd, layout } = await openCatalog(session);
  const nodes = (await readCatalog(etcd, layout)).nodes();
  const rows = nodes.map(({ name, address, hasAgent, state, drain, instances }) => [
    name,
    address,
    hasAgent ? "yes" : "no",
    drain === null ? state : "drained",
    `${instances.filter(({ isListed }) => isListed).length}/${instances.length}`,
  ]);
  const reasons = nodes.flatMap(reasonsOf);
  const header = ["node", "address", "agent", "state", "listed"];
  session.print({ nodes: nodes.map(nodeReport) }, [
    rows.length === 0 ? "No nodes are known." : { header, rows },
    ...(reasons.length === 0 ? [] : ["", ...reasons]),
  ]);
});

function reasonsOf({ name, drain, checks }: CatalogNode): string[] {
  const failing = checks
    .filter(({ state }) => state !== "passing")
    .map(({ id, state, reason }) => `${name}: check ${id} is ${state}: ${reason}`);
  return drain?.reason ? [`${name}: drained: ${drain.reason}`, ...failing] : failing;
}

/** @param action - returns a description of the result, such as "drained". */
function nodeCommand(
  action: (catalog: Catalog, node: string, session: Session) => Promise<string>,
) {
  return defineCatalogRun(async (session) => {
    const name = session.args[0]!;
    const catalog = await openCatalog(session);
    const node = (await readCatalog(catalog.etcd, catalog.layout)).node(name);
    if (node === null)
      throw new CatalogError("NotFound", `the node ${name} is not known; see 'kvorum node list'`);
    const result = await action(catalog, name, session);
    // Update the listings now instead of waiting for a checker, because they must be correct when
    // the command returns.
    for (const instance of node.instances) await catalog.writer.reconcile(instance);
    const plain = node.instances.filter(({ definition }) => definition === null);
    for (const { service, id } of plain)
      session.note(`Warning: ${service}/${id} has no definition, so it stays listed`);
    const instances = node.instances.length - plain.length;
    const count = instances === 1 ? "1 instance" : `${instances} instances`;
    session.print({ node: name, result, instances }, [`${name}: ${result} (${count})`]);
  });
}

export const drain = nodeCommand(async ({ writer }, node, { flags }) => {
  await writer.drainNode(node, flags.string("reason"));
  return "drained";
});

export const resume = nodeCommand(async ({ writer }, node) =>
  (await writer.resumeNode(node)) ? "resumed" : "was not drained",
);
