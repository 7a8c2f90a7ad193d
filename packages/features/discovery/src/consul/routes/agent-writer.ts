/** The writes of the agent routes, which act on the client's node. */

import {
  type CheckResult,
  definitionKey,
  INCOMPLETE_CATALOG,
  type Instance,
  NODE_CHECKS,
} from "@kvorum/catalog";
import { Problem } from "@kvorum/feature-kit";
import type { VisibleCatalog } from "../../member/api/visible-catalog.ts";
import { httpError } from "../errors.ts";
import type { ConsulRequest } from "../http/route.ts";
import type { AgentIndex } from "../model/agent-index.ts";
import type { CheckRegistration } from "../model/check-registration.ts";
import { catalogIdOf, extraOf } from "../model/consul-instance.ts";
import { isLoopback, withLocalTarget } from "../model/local-target.ts";
import type { ServiceRegistration } from "../model/registration.ts";
import {
  authorize,
  type CatalogEditor,
  mergeChecks,
  rejectIfFromFile,
  rejectIfOnOtherNode,
} from "./catalog-editor.ts";

export class AgentWriter {
  readonly #request: ConsulRequest;
  readonly #editor: CatalogEditor;
  readonly #index: AgentIndex;

  constructor(request: ConsulRequest, editor: CatalogEditor, index: AgentIndex) {
    this.#request = request;
    this.#editor = editor;
    this.#index = index;
  }

  /**
   * As in Consul, the existing checks of the instance are kept unless `replacesChecks` is set, and
   * a check that keeps its ID keeps its state.
   */
  async register(registration: ServiceRegistration, replacesChecks: boolean): Promise<void> {
    const { definition, details, host, id, service } = registration;
    const { node: clientNode, isFromAgent } = this.#request;
    const { isClusterScope } = this.#index;
    const node = isClusterScope && !isFromAgent ? host : clientNode;
    const name = { service, id: catalogIdOf(id, isClusterScope ? null : node) };
    const checks = registration.checks.map((check) => this.#localize(check, host));
    await this.#editor.retry(async (catalog) => {
      const withSameId = this.#index.withServiceId(clientNode, id);
      for (const changed of [name, ...withSameId]) authorize(catalog, changed);
      for (const other of withSameId) rejectIfFromFile(other);
      if (!isClusterScope) rejectIfOnOtherNode(catalog, name, node);
      const isSame = (instance: Instance) =>
        instance.service === service && instance.id === name.id;
      this.#rejectTakenCheckIds(catalog, checks, withSameId);
      const kept = replacesChecks ? [] : (withSameId.find(isSame)?.definition?.checks ?? []);
      const input = {
        ...definition,
        node,
        needsAgent: isFromAgent,
        extra: extraOf(details),
        checks: mergeChecks(kept, checks),
      };
      await this.#editor.write(
        name,
        input,
        checks.map((check) => check.id),
      );
      // In Consul, maintenance is a check, so it is replaced too.
      if (replacesChecks && withSameId.find(isSame)?.definition?.drain)
        await this.#editor.writer.resume(name);
      // The ID has moved to another service.
      for (const other of withSameId)
        if (!isSame(other)) await this.#editor.writer.deregister(other);
    });
  }

  deregister(id: string): Promise<void> {
    return this.#editor.retry(async (catalog) => {
      for (const instance of this.#instancesOf(catalog, id)) {
        rejectIfFromFile(instance);
        await this.#editor.writer.deregister(instance);
      }
    });
  }

  /** @param reason - null ends the maintenance. */
  setMaintenance(id: string, reason: string | null): Promise<void> {
    const { writer } = this.#editor;
    return this.#editor.retry(async (catalog) => {
      const [instance] = this.#instancesOf(catalog, id);
      // As in Consul, the first reason stays.
      if (reason === null) await writer.resume(instance);
      else if (instance.definition!.drain === null) await writer.drain(instance, reason);
    });
  }

  /** @param reason - null ends the maintenance. */
  setNodeMaintenance(reason: string | null): Promise<void> {
    const { writer } = this.#editor;
    const { node } = this.#request;
    return this.#editor.retry(async (catalog) => {
      const drain = catalog.nodeFacts(node).nodeDrain;
      if (reason === null) await writer.resumeNode(node);
      else await writer.drainNode(node, drain?.reason ?? reason);
      await this.#editor.reconcileNode(node);
    });
  }

  /** @param serviceId - empty for a check of the node. */
  addCheck(serviceId: string, given: CheckRegistration): Promise<void> {
    const { clientHost, node } = this.#request;
    return this.#editor.retry(async (catalog) => {
      if (serviceId === "") authorize(catalog, { service: NODE_CHECKS, id: node });
      const owner =
        serviceId === ""
          ? catalog.view.nodeChecks.instance(NODE_CHECKS, node)
          : this.#instancesOf(catalog, serviceId)[0];
      const check = this.#localize(given, serviceId === "" ? clientHost : owner!.host);
      this.#rejectTakenCheckIds(catalog, [check], owner === null ? [] : [owner]);
      const restarted = [check.id];
      if (serviceId === "")
        return await this.#editor.addNodeChecks(node, clientHost, [check], restarted);
      await this.#editor.amend(
        owner!,
        { checks: mergeChecks(owner!.definition!.checks, [check]) },
        restarted,
      );
    });
  }

  removeCheck(id: string): Promise<void> {
    return this.#editor.retry((catalog) =>
      this.#editor.removeCheck(this.#ownerOf(catalog, id), id),
    );
  }

  beat(id: string, result: CheckResult): Promise<void> {
    const { writer } = this.#editor;
    return this.#editor.retry((catalog) => writer.beat(this.#ownerOf(catalog, id), id, result));
  }

  /** Points a check of `localhost` at the client's host. */
  #localize(check: CheckRegistration, serviceHost: string): CheckRegistration {
    const { calls, clientHost, isFromAgent } = this.#request;
    // Behind a proxy, the client's address is that of the proxy.
    const host = this.#index.isClusterScope && !isFromAgent ? serviceHost : clientHost;
    if (host !== "127.0.0.1" && host !== "localhost") return withLocalTarget(check, host);
    // The client is on this member's host, which other members know by its advertised address.
    const { config, replica } = calls.host;
    const advertised = config.initialAdvertisePeerUrls.find(
      ({ hostname }) => !isLoopback(hostname),
    );
    const isAlone = replica.members().length === 1;
    return isAlone || advertised === undefined
      ? check
      : withLocalTarget(check, advertised.hostname);
  }

  #instancesOf(catalog: VisibleCatalog, id: string): [Instance, ...Instance[]] {
    const visible = this.#index
      .withServiceId(this.#request.node, id)
      .filter((instance) => catalog.instance(instance) !== null);
    const [first, ...others] = writable(catalog, visible);
    if (first === undefined) throw this.#unknown(catalog, `service ID ${JSON.stringify(id)}`);
    return [first, ...others];
  }

  #ownerOf(catalog: VisibleCatalog, checkId: string): Instance {
    const visible = this.#index
      .withCheckId(this.#request.node, checkId)
      .filter((owner) => catalog.canRead(definitionKey(owner)));
    const [instance] = writable(catalog, visible);
    if (instance === undefined) throw this.#unknown(catalog, `check ID ${JSON.stringify(checkId)}`);
    return instance;
  }

  #unknown({ view }: VisibleCatalog, subject: string): Problem {
    const scope = this.#index.isClusterScope
      ? ""
      : ` among those registered from ${this.#request.node}`;
    const hint = view.isIncomplete ? `; ${INCOMPLETE_CATALOG}` : "";
    return httpError(404, `Unknown ${subject}${scope}${hint}`);
  }

  /** IDs are unique even among hidden instances, or a caller could divert their heartbeats. */
  #rejectTakenCheckIds(
    catalog: VisibleCatalog,
    checks: readonly CheckRegistration[],
    owners: readonly Instance[],
  ): void {
    for (const { id } of checks) {
      const holders = this.#index.withCheckId(this.#request.node, id);
      // An ID that the owner already has stays usable, even if another definition claims it too.
      if (holders.length === 0 || holders.some((instance) => owners.includes(instance))) continue;
      if (!holders.every((other) => catalog.canRead(definitionKey(other))))
        throw new Problem("PermissionDenied");
      throw httpError(400, `The check ID ${JSON.stringify(id)} belongs to another service`);
    }
  }
}

/**
 * Returns the instances that the caller may write, oldest first. A definition that is written
 * directly can claim any node and ID, and must not take the place of the instance that has them.
 * @throws Problem if there are instances, but the caller may write none of them.
 */
function writable(catalog: VisibleCatalog, instances: readonly Instance[]): Instance[] {
  const permitted = instances.filter((instance) => catalog.canWrite(definitionKey(instance)));
  for (const instance of permitted.length > 0 ? permitted : instances) authorize(catalog, instance);
  return permitted.sort((a, b) => a.createRevision - b.createRevision);
}
