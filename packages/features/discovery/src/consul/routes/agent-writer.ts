/**
 * The catalog writes of one agent request. They run with the caller's permissions. IDs are looked up
 * in the member's unfiltered view, so an instance that the caller may not read is reported as
 * unknown, and permissions are checked before any error that depends on another instance.
 */

import {
  CatalogError,
  type CheckResult,
  checkName,
  type Definition,
  definitionKey,
  type Instance,
  type InstanceName,
  listingKey,
  parseDefinition,
} from "@kvorum/catalog";
import { clientOfCaller, Problem } from "@kvorum/feature-kit";
import type { Etcd } from "@kvorum/library";
import { CatalogWriter } from "@kvorum/library/catalog";
import type { VisibleCatalog } from "../../member/api/visible-catalog.ts";
import { httpError } from "../errors.ts";
import type { ConsulRequest } from "../http/route.ts";
import { MAX_WRITE_ATTEMPTS } from "../limits.ts";
import { type AgentIndex, CONSUL_EXTRA } from "../model/agent-index.ts";
import type { CheckRegistration, ServiceRegistration } from "../model/registration.ts";
import type { CatalogReader } from "./catalog-reader.ts";

export class AgentWriter {
  readonly #request: ConsulRequest;
  readonly #reader: CatalogReader;
  readonly #index: AgentIndex;
  readonly #etcd: Etcd;
  readonly #writer: CatalogWriter;

  /** Call `close` afterwards. @throws Problem if the caller is anonymous. */
  constructor(request: ConsulRequest, reader: CatalogReader, index: AgentIndex) {
    if (request.isAnonymous) throw new Problem("UserEmpty");
    this.#request = request;
    this.#reader = reader;
    this.#index = index;
    this.#etcd = clientOfCaller(request.calls.host, request.calls.caller);
    this.#writer = new CatalogWriter(this.#etcd, reader.view.layout.prefix);
  }

  close(): void {
    this.#etcd.close();
  }

  /** As in Consul, the existing checks of the instance are kept unless `replacesChecks` is set. */
  async register(registration: ServiceRegistration, replacesChecks: boolean): Promise<void> {
    const { checks, definition, host, service } = registration;
    const { clientHost } = this.#request;
    const { isClusterScope } = this.#index;
    const node = isClusterScope ? host : clientHost;
    const id = checkName("the service ID", registration.id);
    const name = { service, id: isClusterScope ? id : `${id}@${node}` };
    await this.#retry(async (catalog) => {
      const withSameId = this.#index.withServiceId(clientHost, id);
      for (const changed of [name, ...withSameId]) authorize(catalog, changed);
      const isSame = (instance: Instance) =>
        instance.service === service && instance.id === name.id;
      const previous = withSameId.find(isSame);
      this.#rejectTakenCheckIds(catalog, checks, withSameId);
      const kept = replacesChecks ? undefined : previous?.definition;
      const input = {
        ...definition,
        node,
        extra: CONSUL_EXTRA,
        ...withChecks(kept ?? null, checks),
      };
      await this.#write(name, parseDefinition(input));
      // The ID has moved to another service.
      for (const other of withSameId) if (!isSame(other)) await this.#writer.deregister(other);
    });
  }

  deregister(id: string): Promise<void> {
    return this.#retry(async (catalog) => {
      for (const instance of this.#instancesOf(catalog, id))
        await this.#writer.deregister(instance);
    });
  }

  /** @param reason - null ends the maintenance. */
  setMaintenance(id: string, reason: string | null): Promise<void> {
    return this.#retry(async (catalog) => {
      const [instance] = this.#instancesOf(catalog, id);
      await (reason === null
        ? this.#writer.resume(instance)
        : this.#writer.drain(instance, reason));
    });
  }

  addCheck(serviceId: string, registration: CheckRegistration): Promise<void> {
    return this.#retry(async (catalog) => {
      const [instance] = this.#instancesOf(catalog, serviceId);
      this.#rejectTakenCheckIds(catalog, [registration], [instance]);
      await this.#amend(instance, withChecks(instance.definition, [registration]));
    });
  }

  removeCheck(id: string): Promise<void> {
    return this.#retry(async (catalog) => {
      const instance = this.#ownerOf(catalog, id);
      await this.#amend(instance, {
        checks: instance.definition!.checks.filter((check) => check.id !== id),
      });
    });
  }

  beat(id: string, result: CheckResult): Promise<void> {
    return this.#retry((catalog) => this.#writer.beat(this.#ownerOf(catalog, id), id, result));
  }

  /**
   * Runs `attempt` on an up-to-date view, and retries if another writer changed the definition
   * first.
   */
  async #retry(attempt: (catalog: VisibleCatalog) => Promise<void>): Promise<void> {
    for (let count = 1; ; count++) {
      const catalog = await this.#reader.open(this.#request, false);
      try {
        return await attempt(catalog);
      } catch (error) {
        const isConflict = error instanceof CatalogError && error.code === "Conflict";
        if (!isConflict || count === MAX_WRITE_ATTEMPTS) throw error;
      }
    }
  }

  #amend(instance: Instance, changes: object): Promise<void> {
    const { drain: _drain, isCheckedByAgent: _isCheckedByAgent, ...input } = instance.definition!;
    return this.#write(instance, parseDefinition({ ...input, ...changes }));
  }

  /** Must run in the same event-loop iteration as the lookups that `definition` is based on. */
  #write(name: InstanceName, definition: Definition): Promise<void> {
    const current = this.#reader.view.local.instance(name.service, name.id);
    const ifRevision = current?.keys.definition?.revision;
    return this.#writer.register(name, definition, ifRevision === undefined ? {} : { ifRevision });
  }

  #instancesOf(catalog: VisibleCatalog, id: string): [Instance, ...Instance[]] {
    const visible = this.#index
      .withServiceId(this.#request.clientHost, id)
      .filter((instance) => catalog.instance(instance) !== null);
    for (const instance of visible) authorize(catalog, instance);
    const [first, ...others] = visible;
    if (first === undefined) throw this.#unknown(`service ID ${JSON.stringify(id)}`);
    return [first, ...others];
  }

  #ownerOf(catalog: VisibleCatalog, checkId: string): Instance {
    const instance = this.#index
      .withCheckId(this.#request.clientHost, checkId)
      .find((owner) => catalog.canRead(definitionKey(owner)));
    if (instance === undefined) throw this.#unknown(`check ID ${JSON.stringify(checkId)}`);
    authorize(catalog, instance);
    return instance;
  }

  #unknown(subject: string): Problem {
    const scope = this.#index.isClusterScope
      ? ""
      : ` among those registered from ${this.#request.clientHost}`;
    return httpError(404, `Unknown ${subject}${scope}`);
  }

  /** IDs are unique even among hidden instances, or a caller could divert their heartbeats. */
  #rejectTakenCheckIds(
    catalog: VisibleCatalog,
    checks: readonly CheckRegistration[],
    owners: readonly Instance[],
  ): void {
    for (const { check } of checks) {
      const others = this.#index.withCheckId(this.#request.clientHost, check.id);
      if (others.every((instance) => owners.includes(instance))) continue;
      if (!others.every((other) => catalog.canRead(definitionKey(other))))
        throw new Problem("PermissionDenied");
      throw httpError(400, `The check ID ${JSON.stringify(check.id)} belongs to another service`);
    }
  }
}

/** @throws Problem unless the caller may read and write the instance's definition and listing. */
function authorize({ canRead, canWrite, view }: VisibleCatalog, name: InstanceName): void {
  const keys = [definitionKey(name), listingKey(view.layout.prefix, name)];
  if (!keys.every((key) => canRead(key) && canWrite(key))) throw new Problem("PermissionDenied");
}

/**
 * Adds checks to the checks of `base`, replacing existing checks that have the same ID. The
 * shortest deregistration delay applies.
 */
function withChecks(base: Definition | null, added: readonly CheckRegistration[]) {
  const kept = (base?.checks ?? []).filter(({ id }) => !added.some(({ check }) => check.id === id));
  const delaysMs = added
    .map(({ deregisterAfterMs }) => deregisterAfterMs)
    .filter((delayMs) => delayMs > 0);
  const inheritedMs = kept.length > 0 ? base?.deregisterAfterMs : undefined;
  return {
    checks: [...kept, ...added.map(({ check }) => check)].sort((a, b) => (a.id < b.id ? -1 : 1)),
    deregisterAfterMs: delaysMs.length > 0 ? Math.min(...delaysMs) : inheritedMs,
  };
}
