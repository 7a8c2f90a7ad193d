/** Simulates network partitions between members. Messages across a partition are dropped. */

import { PeerRequestError, type PeerRequests, type PeerTransport } from "@kvorum/peer";

export class Links {
  /** The partition group of each member. Members in different groups cannot communicate. */
  readonly #groups = new Map<string, number>();
  readonly #names = new Map<bigint, string>();
  readonly #urls = new Map<string, string>();

  /** @param url - the member's peer URL. */
  know(name: string, url: string): void {
    this.#urls.set(url, name);
  }

  divide(groups: readonly (readonly string[])[]): void {
    this.#groups.clear();
    for (const [number, group] of groups.entries()) {
      for (const name of group) this.#groups.set(name, number + 1);
    }
  }

  /**
   * Returns wrappers that apply the partitions to one member's peer transport and peer requests.
   */
  of(name: string): {
    transport: (memberId: bigint, inner: PeerTransport) => PeerTransport;
    requests: (inner: PeerRequests) => PeerRequests;
  } {
    return {
      transport: (memberId, inner) => {
        this.#names.set(memberId, name);
        const send = inner.send.bind(inner);
        inner.send = (messages) =>
          send(messages.filter(({ to }) => this.#areJoined(name, this.#names.get(to))));
        const sendSnapshot = inner.sendSnapshot.bind(inner);
        inner.sendSnapshot = (message, body) => {
          if (this.#areJoined(name, this.#names.get(message.to))) sendSnapshot(message, body);
          else body.close();
        };
        return inner;
      },
      requests: (inner) =>
        new Proxy(inner, {
          get: (requests, property: keyof PeerRequests) => {
            const method = requests[property] as (...args: unknown[]) => unknown;
            if (property === "close") return method.bind(requests);
            return (urls: readonly string[], ...rest: unknown[]) =>
              urls.some((url) => this.#areJoined(name, this.#urls.get(url)))
                ? method.call(requests, urls, ...rest)
                : Promise.reject(new PeerRequestError("the member is isolated"));
          },
        }),
    };
  }

  #areJoined(one: string, other: string | undefined): boolean {
    if (other === undefined) return true;
    return (this.#groups.get(one) ?? 0) === (this.#groups.get(other) ?? 0);
  }
}
