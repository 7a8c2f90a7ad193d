/** Non-Raft requests between members, over the simulated network. */

import {
  type HashLimits,
  type PeerHash,
  type PeerLease,
  type PeerMembership,
  PeerRequestError,
  type PeerRequests,
  type PeerServices,
  type PeerVersions,
  type RenewalBatch,
  type RequestLimits,
} from "@kvorum/peer";
import { type etcdserverpb, RequestError } from "@kvorum/proto";
import type { Host, Network } from "./network.ts";
import type { Process } from "./process.ts";

export class SimulatedPeerRequests implements PeerRequests {
  readonly #network: Network;
  readonly #host: Host;
  readonly #process: Process;
  readonly #clusterId: bigint;
  readonly #forwardsSingleRenewals: boolean;
  readonly #open = new Set<() => void>();
  #isClosed = false;

  constructor(options: {
    network: Network;
    host: Host;
    process: Process;
    clusterId: bigint;
    forwardsSingleRenewals: boolean;
  }) {
    this.#network = options.network;
    this.#host = options.host;
    this.#process = options.process;
    this.#clusterId = options.clusterId;
    this.#forwardsSingleRenewals = options.forwardsSingleRenewals;
  }

  members(urls: readonly string[], limits: RequestLimits): Promise<PeerMembership> {
    const clusterId = this.#clusterId;
    return this.#request(urls, limits, (services) =>
      Promise.resolve({ clusterId, members: services.members() }),
    );
  }

  versions(urls: readonly string[], limits: RequestLimits): Promise<PeerVersions> {
    return this.#request(urls, limits, (services) =>
      Promise.resolve({
        ...services.versions(),
        isKvorum: true,
      }),
    );
  }

  isDowngradeEnabled(urls: readonly string[], limits: RequestLimits): Promise<boolean> {
    return this.#request(urls, limits, (services) => services.isDowngradeEnabled());
  }

  /** Simulated members run no extensions. */
  tokens(): Promise<never> {
    return Promise.reject(new PeerRequestError("GET /kvorum/tokens: status 404", 404));
  }

  status(): Promise<object> {
    return Promise.reject(new PeerRequestError("GET /kvorum/status: status 404", 404));
  }

  maintain(): Promise<never> {
    return Promise.reject(new PeerRequestError("POST /kvorum/maintenance: status 404", 404));
  }

  promote(
    urls: readonly string[],
    id: bigint,
    limits: RequestLimits & { readonly token?: string },
  ): Promise<readonly etcdserverpb.Member[]> {
    return this.#request(urls, limits, (services) => services.promote(id, limits.token ?? ""));
  }

  hashKv(urls: readonly string[], revision: number, limits: HashLimits): Promise<PeerHash> {
    const method = limits.isPaced === true ? "pacedHashKv" : "hashKv";
    return this.#request(urls, limits, (services) => services[method](revision));
  }

  digest(urls: readonly string[], revision: number, limits: RequestLimits): Promise<PeerHash> {
    return this.#request(urls, limits, (services) => services.digest(revision));
  }

  renewLease(urls: readonly string[], id: bigint, limits: RequestLimits): Promise<number> {
    return this.#request(urls, limits, (services) => services.renewLease(id));
  }

  renewLeases(
    urls: readonly string[],
    batch: RenewalBatch,
    limits: RequestLimits,
  ): Promise<readonly number[] | null> {
    return this.#request<readonly number[] | null>(urls, limits, (services) =>
      this.#forwardsSingleRenewals ? Promise.resolve(null) : services.renewLeases(batch),
    );
  }

  timeToLive(
    urls: readonly string[],
    request: { readonly id: bigint; readonly keys: boolean },
    limits: RequestLimits,
  ): Promise<PeerLease> {
    return this.#request(urls, limits, (services) => services.timeToLive(request));
  }

  close(): void {
    this.#isClosed = true;
    for (const abort of [...this.#open]) abort();
  }

  #request<T>(
    urls: readonly string[],
    { timeoutMs }: RequestLimits,
    request: (services: PeerServices) => Promise<T>,
  ): Promise<T> {
    const network = this.#network;
    const caller = this.#process;
    caller.assertAlive();
    if (this.#isClosed) return Promise.reject(new PeerRequestError("closed"));
    return new Promise<T>((resolve, reject) => {
      let isOpen = true;
      const settle = (action: () => void): void => {
        if (!isOpen) return;
        isOpen = false;
        timer.cancel();
        this.#open.delete(abort);
        action();
      };
      const abort = (): void => settle(() => reject(new PeerRequestError("closed")));
      this.#open.add(abort);
      const timer = caller.after(timeoutMs, () =>
        settle(() => reject(new PeerRequestError("context deadline exceeded"))),
      );
      const target = urls.map((url) => network.hostOf(url)).find((host) => host !== null) ?? null;
      const station = target?.station ?? null;
      if (target === null || station === null) {
        caller.complete(network.delayMs(), () =>
          settle(() => reject(new PeerRequestError("connection refused"))),
        );
        return;
      }
      if (network.stallsRequest()) return;
      const isLost = (): boolean =>
        network.isCut(this.#host.name, target.name) || network.isCut(target.name, this.#host.name);
      const respond = (action: () => void): void => {
        network.scheduler.after(network.delayMs(), () => {
          if (!isLost()) caller.deliver(() => settle(action));
        });
      };
      network.scheduler.after(network.delayMs(), () => {
        if (isLost() || target.station !== station) return;
        station.process.deliver(() => {
          request(station.services()).then(
            (result) => respond(() => resolve(result)),
            (error: unknown) => {
              if (error instanceof RequestError || error instanceof PeerRequestError) {
                respond(() => reject(error));
                return;
              }
              // In production this error stops the member, and the requester sees only a generic
              // failure.
              respond(() => reject(new PeerRequestError("Internal Server Error")));
              station.process.deliver(() => {
                throw error;
              });
            },
          );
        });
      });
    });
  }
}
