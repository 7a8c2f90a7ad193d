/** Fills the response budget of a test member as slow readers would, without sockets or timing. */

import { connect } from "node:net";
import type { TestContext } from "node:test";
import { until } from "@kvorum/base/testing";
import { extensions as shipped } from "@kvorum/features";
import type { BufferBudget, BufferHolder, Extension } from "@kvorum/server/extension";

const LIMIT_BYTES = 64 << 20;

export class ResponseBudget {
  /** Start the member with these extensions, after this object has been created. */
  readonly extensions: readonly Extension[];
  readonly #waiters: (BufferHolder & { readonly mayHaveLeft?: boolean })[] = [];
  #budget!: BufferBudget;

  constructor(t: TestContext) {
    t.mock.method(process, "constrainedMemory", () => LIMIT_BYTES);
    const attach = (budget: BufferBudget): void => {
      const wait = budget.wait.bind(budget);
      this.#budget = budget;
      budget.wait = (holder, message, start) => {
        this.#waiters.push(holder);
        wait(holder, message, start);
      };
    };
    const probe: Extension = {
      name: "budget-probe",
      flags: {},
      isEnabled: () => true,
      load: async () => ({ start: (host) => attach(host.httpBuffers.responses) }),
    };
    this.extensions = [...shipped, probe];
  }

  /** Fills the budget, or then also its reserve. Returns the function that releases this memory. */
  fill(part: "budget" | "reserve"): () => void {
    const budgetedBytes = part === "budget" ? LIMIT_BYTES / 4 : LIMIT_BYTES / 32;
    const holder = { remoteAddress: "127.0.0.1", budgetedBytes, progress: null, evict() {} };
    this.#budget.admits(holder, { kind: "unsized", bytes: budgetedBytes });
    this.#budget.update(holder);
    return () => this.#budget.remove(holder);
  }

  /** Resolves once `count` responses have had to wait since the member started. */
  waited(count: number): Promise<void> {
    return until(() => this.#waiters.length === count);
  }

  /**
   * Pipelines `requests`, and half-closes the connection once the first has to wait. Resolves when
   * the member has noticed that. `received` resolves when the member has closed the connection.
   */
  async abandon(
    url: string,
    requests: readonly (readonly [line: string, body: string])[],
  ): Promise<{ received: Promise<string> }> {
    const count = this.#waiters.length;
    const socket = connect(Number(new URL(url).port), "127.0.0.1");
    const received = socket.toArray().then((chunks) => Buffer.concat(chunks).toString());
    for (const [line, body] of requests)
      socket.write(
        `${line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
      );
    await this.waited(count + 1);
    socket.end();
    await until(() => this.#waiters[count]!.mayHaveLeft === true);
    return { received };
  }
}
