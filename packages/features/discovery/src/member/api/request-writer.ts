/** The catalog writer of one HTTP request. */

import { definitionKey } from "@kvorum/catalog";
import type { Calls } from "@kvorum/feature-kit";
import { clientOfCaller } from "@kvorum/feature-kit/local-client";
import type { Etcd } from "@kvorum/library";
import { CatalogWriter, type ViewFollower } from "@kvorum/library/catalog";
import { ignoresAny } from "../admission.ts";

export class RequestWriter {
  /** Acts as the request's caller. */
  readonly etcd: Etcd;
  readonly writer: CatalogWriter;
  #system: Etcd | null = null;

  constructor(calls: Calls, follower: ViewFollower) {
    const { view } = follower;
    const system = () => (this.#system ??= clientOfCaller(calls.withIdentity("system")));
    this.etcd = clientOfCaller(calls);
    this.writer = new CatalogWriter(this.etcd, view.layout.prefix, {
      system,
      checkers: () => Array.from(view.checkers.values(), ({ value }) => value),
      freeSpace: () => view.freeSpace(),
      hasOmitted: (name) => ignoresAny(calls.host, follower, [definitionKey(name)]),
    });
  }

  [Symbol.dispose](): void {
    this.etcd.close();
    this.#system?.close();
  }
}
