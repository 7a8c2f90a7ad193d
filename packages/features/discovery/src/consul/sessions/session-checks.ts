import { isAgentRecord } from "@kvorum/catalog";
import type { VisibleCatalog } from "../../member/api/visible-catalog.ts";
import { Presenter } from "../model/presenter.ts";
import { checkIdsOf, SERF_CHECK, type Session } from "./session.ts";

/** Returns why the session's checks do not permit it to exist, or null if they do. */
export function checkProblem(catalog: VisibleCatalog, session: Session): string | null {
  const { view } = catalog;
  const ids = checkIdsOf(session);
  const hasAgent = isAgentRecord(view.nodeFacts(session.node).node);
  if (ids.includes(SERF_CHECK) && session.needsAgent && !hasAgent)
    return `Check '${SERF_CHECK}' is in critical state`;
  const others = ids.filter((id) => id !== SERF_CHECK);
  if (others.length === 0) return null;
  const presenter = new Presenter(catalog, view.layout.datacenter);
  const instances = view.node(session.node)?.instances ?? [];
  const checks = [
    ...presenter.nodeChecks(session.node, undefined),
    ...instances.flatMap((instance) => presenter.serviceChecks(instance)),
  ];
  for (const id of others) {
    const check = checks.find(({ CheckID }) => CheckID === id);
    if (check === undefined) return `Missing check '${id}' registration`;
    if (check.Status === "critical") return `Check '${id}' is in critical state`;
  }
  return null;
}
