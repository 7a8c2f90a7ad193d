import { type HealthState, isAgentRecord } from "@kvorum/catalog";
import type { VisibleCatalog } from "../../member/api/visible-catalog.ts";
import { Presenter } from "../model/presenter.ts";
import { checkIdsOf, SERF_CHECK, type Session } from "./session.ts";

/** The current checks of one node. They are collected once, for any number of its sessions. */
export class NodeChecks {
  readonly #catalog: VisibleCatalog;
  readonly #node: string;
  #states: ReadonlyMap<string, HealthState> | null = null;

  constructor(catalog: VisibleCatalog, node: string) {
    this.#catalog = catalog;
    this.#node = node;
  }

  /** Returns why the session's checks do not permit it to exist, or null if they do. */
  problemOf(session: Session): string | null {
    for (const id of checkIdsOf(session)) {
      const state = id === SERF_CHECK ? this.#serfState(session) : this.#collect().get(id);
      if (state === undefined) return `Missing check '${id}' registration`;
      if (state === "critical") return `Check '${id}' is in critical state`;
    }
    return null;
  }

  #serfState({ needsAgent }: Session): HealthState {
    const { node } = this.#catalog.view.nodeFacts(this.#node);
    return needsAgent && !isAgentRecord(node) ? "critical" : "passing";
  }

  #collect(): ReadonlyMap<string, HealthState> {
    if (this.#states !== null) return this.#states;
    const { view } = this.#catalog;
    const presenter = new Presenter(this.#catalog, view.layout.datacenter);
    // If several definitions claim an ID, the oldest takes precedence, so that a later one cannot
    // invalidate the sessions of another service.
    const instances = (view.node(this.#node)?.instances ?? []).toSorted(
      (a, b) => b.createRevision - a.createRevision,
    );
    const checks = [
      ...instances.flatMap((instance) => presenter.serviceChecks(instance)),
      ...presenter.nodeChecks(this.#node, undefined),
    ];
    this.#states = new Map(checks.map(({ CheckID, Status }) => [CheckID, Status]));
    return this.#states;
  }
}
