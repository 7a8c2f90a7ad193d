/** Services by name, with the instances of each that are alive. */

import { ClientError } from "@kvorum/client";
import type { Entry } from "../entry.ts";
import type { Lease } from "../lease.ts";
import { DEFAULT_TTL_SECONDS, RENEWAL_RETRY_MS } from "../limits.ts";
import { type CallOptions, callOptions } from "../options.ts";
import type { Store } from "../store.ts";
import { LiveMap } from "./live-map.ts";

export interface ServiceInstance {
  /** Where it is reached, such as `10.0.0.7:8080`. */
  readonly address: string;
  /** Whatever else its users need: a version, a zone, a weight. */
  readonly metadata?: Readonly<Record<string, string>>;
}

/**
 * Guarantees: an instance is listed while its process lives, and at most its TTL longer. A registration
 * whose lease was lost is made again by itself: that is safe, since nobody else wants its key.
 */
export class ServiceRegistry {
  readonly #store: Store<ServiceInstance>;

  /** @param prefix - where the registry is kept. */
  constructor(store: Store<unknown>, prefix = "services/") {
    this.#store = store.namespace(prefix).json<ServiceInstance>();
  }

  /** Lists an instance until the registration is closed. Resolves when it can be found. */
  async register(
    service: string,
    instance: ServiceInstance,
    options: CallOptions & { readonly ttlSeconds?: number; readonly id?: string } = {},
  ): Promise<Registration> {
    const { ttlSeconds = DEFAULT_TTL_SECONDS, id = crypto.randomUUID() } = options;
    const registration = new Registration(this.#store, `${service}/${id}`, instance, ttlSeconds);
    await registration.renew(callOptions(options));
    return registration;
  }

  /** The instances that are alive now. */
  instances(service: string, options?: CallOptions): Promise<readonly ServiceInstance[]>;
  /** For `names.map(registry.instances, registry)`. */
  instances(service: string): Promise<readonly ServiceInstance[]>;
  async instances(service: string, options: CallOptions = {}): Promise<readonly ServiceInstance[]> {
    const entries = await this.#store.getAll({ prefix: `${service}/` }, options);
    return entries.flatMap((entry) => readable(entry));
  }

  /** The same, kept up to date: for whoever calls the service again and again. */
  follow(service: string, options: CallOptions = {}): Promise<LiveMap<ServiceInstance>> {
    return LiveMap.open(this.#store, { prefix: `${service}/` }, options);
  }
}

/** None for a value that is no JSON, and so from somebody else. */
function readable(entry: Entry<ServiceInstance>): readonly ServiceInstance[] {
  try {
    return [entry.value];
  } catch {
    return [];
  }
}

export class Registration {
  readonly key: string;
  readonly #store: Store<ServiceInstance>;
  readonly #ttlSeconds: number;
  #instance: ServiceInstance;
  #lease: Lease | null = null;
  #isClosed = false;

  /** @internal */
  constructor(
    store: Store<ServiceInstance>,
    key: string,
    instance: ServiceInstance,
    ttlSeconds: number,
  ) {
    this.#store = store;
    this.key = key;
    this.#instance = instance;
    this.#ttlSeconds = ttlSeconds;
  }

  /** @internal Under a new lease; again, when that is lost. */
  async renew(options: CallOptions = {}): Promise<void> {
    const lease = await this.#store.lease(this.#ttlSeconds, options);
    // Before the put, so that close() also ends what is on its way.
    this.#lease = lease;
    try {
      if (!this.#isClosed) await this.#store.put(this.key, this.#instance, { ...options, lease });
    } catch (error) {
      await lease.release().catch(() => {
        // It is renewed no more and runs out; the first error is what counts.
      });
      throw error;
    }
    if (this.#isClosed) await lease.release();
    else if (lease.signal.aborted) this.#heal();
    else lease.signal.addEventListener("abort", () => this.#heal(), { once: true });
  }

  /** Shows another address or other metadata. */
  update(instance: ServiceInstance, options?: CallOptions): Promise<void>;
  /** For `instances.map(registration.update, registration)`. */
  update(instance: ServiceInstance): Promise<void>;
  async update(instance: ServiceInstance, options: CallOptions = {}): Promise<void> {
    this.#instance = instance;
    const lease = this.#lease;
    if (lease?.isAlive) await this.#store.put(this.key, instance, { ...options, lease });
  }

  /** Resolves when nobody can find the instance any more. */
  close(options?: CallOptions): Promise<void>;
  /** For `promise.then(registration.close.bind(registration))`. */
  close(): Promise<void>;
  async close(options: CallOptions = {}): Promise<void> {
    this.#isClosed = true;
    await this.#lease?.release(options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #heal(): void {
    if (this.#isClosed) return;
    this.renew().catch((error: unknown) => {
      if (error instanceof ClientError && error.code === "ClientClosed") return;
      this.#store.ports.timers.after(RENEWAL_RETRY_MS, () => this.#heal());
    });
  }
}
