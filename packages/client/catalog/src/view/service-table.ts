import type { Instance } from "./instance.ts";

interface Service {
  readonly instances: Map<string, Instance>;
  /** The cached list of instances, sorted by ID. Reset to null when an instance changes. */
  sorted: readonly Instance[] | null;
  revision: number;
}

/** Methods of a `ServiceTable` that do not change it. */
export type Services = Omit<ServiceTable, "set" | "touch" | "raiseFloor">;

/**
 * The services of one data center. Each query result has a revision that is at least that of its
 * last change, including deletions. That revision is at least 1, and never decreases.
 */
export class ServiceTable {
  readonly #services = new Map<string, Service>();
  /** The revisions of deleted services, oldest first. */
  readonly #deleted = new Map<string, number>();
  /** The names in `#services` and `#deleted`, grouped by their lowercase spelling. */
  readonly #spellings = new Map<string, { readonly names: Set<string>; revision: number }>();
  /**
   * Deletions at or below this revision may be unknown, because they happened before the initial
   * load or were evicted from `#deleted`.
   */
  #floor = 1;
  #revision = 1;
  #sorted: readonly Instance[] | null = null;
  readonly #maxDeleted: number;

  /** @param maxDeleted - how many deleted services keep an individual revision. */
  constructor(maxDeleted: number) {
    this.#maxDeleted = maxDeleted;
  }

  get isEmpty(): boolean {
    return this.#services.size === 0;
  }

  /** The revision of the last change to any instance. */
  get revision(): number {
    return this.#revision;
  }

  /** The services that have an instance, listed or not, sorted by name. */
  names(): string[] {
    return [...this.#services.keys()].sort();
  }

  /**
   * Returns all instances of a service, listed or not, sorted by ID. Returns the same array until
   * an instance changes.
   */
  instances(name: string): readonly Instance[] {
    const service = this.#services.get(name);
    if (service === undefined) return [];
    service.sorted ??= [...service.instances.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    return service.sorted;
  }

  instance(service: string, id: string): Instance | null {
    return this.#services.get(service)?.instances.get(id) ?? null;
  }

  /** The instances of all services, in no particular order. */
  *all(): Generator<Instance, void, void> {
    for (const { instances } of this.#services.values()) yield* instances.values();
  }

  /** The instances of all services, by service and ID. Returns the same array until one changes. */
  sorted(): readonly Instance[] {
    this.#sorted ??= this.names().flatMap((name) => this.instances(name));
    return this.#sorted;
  }

  /** Returns the revision of `instances(service)`, even if the service has no instances. */
  revisionOf(service: string): number {
    return this.#services.get(service)?.revision ?? this.#deleted.get(service) ?? this.#floor;
  }

  /** Like `instances`, for all services whose names equal `name` apart from case. */
  instancesInAnyCase(name: string): Instance[] {
    const names = this.#spellings.get(name.toLowerCase())?.names ?? [];
    return [...names].sort().flatMap((one) => this.instances(one));
  }

  /** Returns the revision of `instancesInAnyCase(name)`. */
  revisionInAnyCase(name: string): number {
    return this.#spellings.get(name.toLowerCase())?.revision ?? this.#floor;
  }

  /**
   * Sets an instance, or deletes it if `instance` is null. Call `touch()` afterwards, once for each
   * changed service.
   */
  set(name: string, id: string, instance: Instance | null): void {
    let service = this.#services.get(name);
    if (service === undefined) {
      service = { instances: new Map(), sorted: null, revision: this.revisionOf(name) };
      this.#services.set(name, service);
      this.#deleted.delete(name);
      const group = this.#spellings.get(name.toLowerCase());
      if (group !== undefined) group.names.add(name);
      else
        this.#spellings.set(name.toLowerCase(), { names: new Set([name]), revision: this.#floor });
    }
    service.sorted = null;
    this.#sorted = null;
    if (instance === null) service.instances.delete(id);
    else service.instances.set(id, instance);
  }

  /** Records that the services changed at `revision`. */
  touch(names: Iterable<string>, revision: number): void {
    this.#revision = Math.max(this.#revision, revision);
    for (const name of names) {
      const service = this.#services.get(name)!;
      service.revision = Math.max(service.revision, revision);
      const group = this.#spellings.get(name.toLowerCase())!;
      group.revision = Math.max(group.revision, service.revision);
      if (service.instances.size > 0) continue;
      this.#services.delete(name);
      this.#deleted.set(name, service.revision);
    }
    for (const [name, deletedAt] of this.#deleted) {
      if (this.#deleted.size <= this.#maxDeleted) break;
      this.#deleted.delete(name);
      this.#floor = Math.max(this.#floor, deletedAt);
      const group = this.#spellings.get(name.toLowerCase())!;
      group.names.delete(name);
      if (group.names.size > 0) continue;
      this.#spellings.delete(name.toLowerCase());
      this.#floor = Math.max(this.#floor, group.revision);
    }
  }

  /** Sets every revision to `revision`. Called after the first load, and for a new table. */
  raiseFloor(revision: number): void {
    this.#floor = revision;
    this.#revision = revision;
    for (const service of this.#services.values()) service.revision = revision;
    for (const group of this.#spellings.values()) group.revision = revision;
  }
}
