/** Tracks which of the archiver's operations are failing, and sends its status to the member. */

import { summarizeFull, summarizePoint } from "@kvorum/archive";
import { messageOf } from "@kvorum/base";
import { REPORTED_UNREADABLE, UNREADABLE_CHARACTERS } from "../limits.ts";
import type { Backfill } from "./backfill.ts";
import type { ChainWriter } from "./chain-writer.ts";
import type { ArchiverStatus, MemberCalls, Operation } from "./protocol.ts";
import type { Remote } from "./rpc.ts";

interface Failure {
  readonly message: string;
  /** The number of consecutive failures. */
  readonly count: number;
}

export class StatusReporter {
  activity: ArchiverStatus["activity"] = null;
  lastVerified: ArchiverStatus["lastVerified"] = null;
  readonly #calls: Remote<MemberCalls>;
  readonly #currentWriter: () => ChainWriter | null;
  readonly #backfill: Backfill;
  readonly #errors = new Map<Operation, Failure>();
  readonly #unreadable = new Map<Operation, readonly string[]>();

  constructor(
    calls: Remote<MemberCalls>,
    currentWriter: () => ChainWriter | null,
    backfill: Backfill,
  ) {
    this.#backfill = backfill;
    this.#calls = calls;
    this.#currentWriter = currentWriter;
  }

  errorOf(operation: Operation): Failure | undefined {
    return this.#errors.get(operation);
  }

  /** The status shows the error until `clear` is called for the operation. */
  async fail(operation: Operation, message: string): Promise<void> {
    this.#errors.set(operation, { message, count: (this.errorOf(operation)?.count ?? 0) + 1 });
    await this.publish();
    await this.#calls.countFailure(operation, message);
  }

  clear(operation: Operation): void {
    this.#errors.delete(operation);
  }

  /** Reports the objects that an operation could not read, without failing it. */
  async setUnreadable(operation: Operation, found: readonly { message: string }[]): Promise<void> {
    const known = [...this.#unreadable.values()].flat();
    const messages = found.slice(-REPORTED_UNREADABLE).map(({ message }) => message);
    this.#unreadable.set(operation, messages);
    for (const error of messages.filter((message) => !known.includes(message)))
      await this.#calls.logInfo("the archive has an unreadable object", { error });
  }

  /** Runs `work`, and publishes whether it failed. */
  async record<Result>(operation: Operation, work: () => Promise<Result>): Promise<Result> {
    let result: Result;
    try {
      result = await work();
    } catch (error) {
      await this.fail(operation, messageOf(error));
      throw error;
    }
    this.clear(operation);
    await this.publish();
    return result;
  }

  reset(): Promise<void> {
    this.lastVerified = null;
    this.#backfill.holes = [];
    this.#errors.clear();
    this.#unreadable.clear();
    return this.publish();
  }

  publish(): Promise<void> {
    const writer = this.#currentWriter();
    const unreadable = [...new Set([...this.#unreadable.values()].flat())]
      .slice(-REPORTED_UNREADABLE)
      .map((message) => message.slice(0, UNREADABLE_CHARACTERS));
    return this.#calls.setStatus({
      chain: writer?.name ?? null,
      archived: writer && summarizePoint(writer.end),
      neededIndex: writer && this.#backfill.isSettled(writer) ? writer.neededIndex : null,
      holes: this.#backfill.holes,
      ...(unreadable.length > 0 && { unreadable }),
      lastFull: writer && summarizeFull(writer.lastFull),
      lastVerified: this.lastVerified,
      activity: this.activity,
      errors: Object.fromEntries([...this.#errors].map(([name, { message }]) => [name, message])),
    });
  }
}
