/** Decides which chain the archiver writes, and replaces that chain if it is damaged. */

import {
  BackupError,
  type Chain,
  chainName,
  compareAge,
  type Damage,
  damageMarkName,
  expiredIndex,
  isBehind,
  isUsable,
  lastConfirmed,
  type Manifest,
  manifestName,
  ObjectError,
  orObjectError,
  problemsOf,
  type UsableChain,
  withoutUnreadable,
} from "@kvorum/archive";
import { messageOf } from "@kvorum/base";
import { MissingEntryError } from "@kvorum/storage";
import { DAMAGE_CHECKS, PARTIAL_LISTING_HEAD_START_MS, SEGMENT_MARKS } from "../limits.ts";
import { isNeededAfter } from "./chain-audit.ts";
import { ChainWriter } from "./chain-writer.ts";
import { ownChains, type WriterContext } from "./context.ts";
import type { StatusReporter } from "./status-reporter.ts";

export class ChainKeeper {
  writer: ChainWriter | null = null;
  /**
   * The name of the chain that waits for its first full snapshot. Null until the archiver has
   * determined that it cannot resume an existing chain.
   */
  newChain: string | null = null;
  readonly #context: WriterContext;
  readonly #status: StatusReporter;
  /** The number of consecutive checks that have found the writer's chain damaged. */
  #failedChecks = 0;
  /** The full listing that `#open` has requested and has yet to receive. */
  #opening: { readonly listing: Promise<Chain[]>; readonly interrupt: () => void } | null = null;

  constructor(context: WriterContext, status: StatusReporter) {
    this.#context = context;
    this.#status = status;
  }

  /** Archives the entries applied so far, unless the chain is damaged or has yet to start. */
  async sync(): Promise<void> {
    if (!(await this.#isIntact())) {
      // Wait for objects that are only late, or for a mount that returns.
      if (this.#failedChecks < DAMAGE_CHECKS) return;
      this.writer = null;
    }
    // While the first snapshot of a new chain keeps failing, the previous chain may return.
    const isBackingOff = this.#status.errorOf("full") && this.#status.activity !== "full";
    if (this.writer === null && (this.newChain === null || isBackingOff)) await this.#open();
    await this.#writeSegments();
    await this.writer?.writeHeartbeat();
  }

  /** Makes a `sync` return if it is listing the archive to open a chain, so that `flush` can start. */
  interruptOpen(): void {
    this.#opening?.interrupt();
  }

  /** Like `sync`, but needs no quorum, also works on a standby, and never starts a chain. */
  async flush({ isStopping }: { readonly isStopping: boolean }): Promise<void> {
    const { archive, calls } = this.#context;
    let fullListing = this.#opening?.listing;
    const listAll = () => {
      fullListing ??= archive.chains();
      return fullListing;
    };
    const applied = await calls.currentMark();
    // A full listing of an old archive can take longer than a shutdown may.
    for (const isPartial of isStopping ? [true, false] : [false]) {
      if (this.writer !== null) break;
      const listing = isPartial ? this.#listTailsOrAll(listAll) : listAll();
      const chain = this.#newestChain(await listing);
      if (chain !== undefined && chain.end.index >= applied.index) return;
      if (chain !== undefined) this.#use(await ChainWriter.resume(this.#context, chain, applied));
    }
    if (await this.#isIntact()) await this.#writeSegments();
    if ((this.writer?.end.index ?? 0) >= applied.index) return;
    throw new BackupError(`no intact chain can take the entries up to index ${applied.index}`);
  }

  /**
   * A partial listing needs several requests per chain, so for a small archive on a slow service
   * the full listing is faster. Returns the listing that arrives first.
   */
  #listTailsOrAll(listAll: () => Promise<Chain[]>): Promise<Chain[]> {
    return new Promise((resolve, reject) => {
      const timer = this.#context.environment.timers.after(PARTIAL_LISTING_HEAD_START_MS, () => {
        // `flush` reports the error if it needs the full listing.
        listAll().then(resolve, () => {});
      });
      this.#listTails()
        .finally(() => timer.cancel())
        .then(resolve, reject);
    });
  }

  /** Returns no chains after an error. For example, a bucket policy may allow only one prefix to be listed. */
  async #listTails(): Promise<Chain[]> {
    const { archive, calls } = this.#context;
    try {
      return await archive.chainTails();
    } catch (error) {
      await calls.logInfo("listing the whole archive, because a partial listing failed", {
        error: messageOf(error),
      });
      return [];
    }
  }

  close(): void {
    this.writer = this.newChain = null;
  }

  /** The next full snapshot starts a new chain. `Backfill` then completes the current one. */
  startChain(): void {
    const { clock, random } = this.#context.environment;
    this.writer = null;
    this.newChain = chainName(
      clock.wallMs(),
      random
        .below(2 ** 32)
        .toString(16)
        .padStart(8, "0"),
    );
  }

  /** The status shows the damage until the new chain has its first snapshot. */
  async replaceDamaged(damage: string): Promise<void> {
    this.startChain();
    await this.#status.fail("damage", damage);
  }

  /** Marks corrupt objects, so that listings no longer offer the points that need them. */
  async mark(damage: readonly Damage[]): Promise<void> {
    const { destination } = this.#context.archive;
    for (const { object, message, isMissing, isUnreadable } of damage) {
      if (!isMissing && !isUnreadable)
        await destination.create(damageMarkName(object), [Buffer.from(`${message}\n`)]);
    }
  }

  addFull(full: Manifest): void {
    this.#context.archiveClock.recorded(full.archiveClockMs);
    if (this.writer?.name === full.chain) this.writer.lastFull = full;
    else if (this.newChain === full.chain) this.#use(ChainWriter.after(this.#context, full));
    if (this.writer?.name === full.chain) this.writer.audit.addFull(full);
  }

  /**
   * Lists the archive. Returns null if the listing does not match what `writer` has written.
   * @param probed - the objects that a probe has found missing or unreadable.
   */
  async checkedListing(
    writer: ChainWriter,
    probed: readonly Damage[] = [],
  ): Promise<Chain[] | null> {
    const { end, lastFull, newestObject, audit } = writer;
    const expected = audit.expectedObjects();
    const chains = await this.#context.archive.chains();
    this.#context.archiveClock.observe(chains);
    const chain = chains.filter(isUsable).find(({ name }) => name === writer.name);
    await this.#reportUnreadable(chains);
    if (this.writer !== writer) return chains;
    const manifest = manifestName(writer.name, lastFull.index);
    let damage: string | undefined;
    if (!chain?.fulls.some(({ index }) => index >= lastFull.index)) {
      const denied = chains
        .flatMap(({ unreadable }) => unreadable)
        .find(({ error }) => error.object === manifest);
      damage = denied?.error.message ?? `${manifest} is missing or corrupt`;
    } else if (chain.end.index < end.index) damage = `${newestObject} is missing`;
    else {
      const lost = audit.findLost(chain, expected, this.#expiredIndex(chain, chains));
      damage = damageOf(chain, probed) ?? (lost && `${lost} is missing`);
    }
    if (damage !== undefined) {
      this.#failedChecks++;
      await this.#status.fail("damage", damage);
      return null;
    }
    // Another member may have added a snapshot.
    const newest = chain!.fulls.at(-1)!;
    if (newest.index > writer.lastFull.index) {
      writer.lastFull = newest;
      audit.addFull(newest);
    }
    for (const { object } of probed) audit.dismiss(object);
    this.#use(writer);
    return chains;
  }

  /** Another member's retention uses that member's clocks, so either clock is enough here. */
  #expiredIndex(chain: UsableChain, chains: readonly Chain[]): number {
    const { archiveClock, environment, settings } = this.#context;
    const expired = chain.fulls.findLast(
      ({ archiveClockMs = 0 }) => archiveClock.nowMs - archiveClockMs >= settings.retentionMs,
    );
    return Math.max(expired?.index ?? 0, expiredIndex(chain, chains, environment.clock.wallMs()));
  }

  #reportUnreadable(chains: readonly Chain[]): Promise<void> {
    const errors = chains.flatMap(({ unreadable }) => unreadable.map(({ error }) => error));
    return this.#status.setUnreadable("listing", errors);
  }

  /** Costs one small read and one for each upload, unless a read or an earlier check has failed. */
  async #isIntact(): Promise<boolean> {
    const { writer } = this;
    if (writer === null) return true;
    const found = await writer.probe();
    await this.mark(found);
    // Background work may have closed the chain during the reads.
    if (this.writer !== writer || (found.length === 0 && this.#failedChecks === 0)) return true;
    const corrupt = found.find(({ isMissing, isUnreadable }) => !isMissing && !isUnreadable);
    if (corrupt === undefined) return (await this.checkedListing(writer, found)) !== null;
    await this.replaceDamaged(corrupt.message);
    return false;
  }

  #use(writer: ChainWriter | null): void {
    if (writer === null) return;
    this.writer = writer;
    this.newChain = null;
    this.#failedChecks = 0;
    this.#status.clear("damage");
  }

  async #open(): Promise<void> {
    const { archive, calls } = this.#context;
    const chains = await new Promise<Chain[] | null>((resolve, reject) => {
      const listing = archive.chains().finally(() => {
        this.#opening = null;
      });
      this.#opening = { listing, interrupt: () => resolve(null) };
      listing.then(resolve, reject);
    });
    if (chains === null) return;
    await this.#reportUnreadable(chains);
    const chain = this.#newestChain(chains);
    // Catch up after the listing, so that the member's log includes the end of the chain.
    const applied = await calls.catchUp();
    const writer =
      chain && (await orObjectError(ChainWriter.resume(this.#context, chain, applied)));
    if (!writer) return this.newChain === null ? this.startChain() : undefined;
    if (writer instanceof ObjectError) {
      await this.mark([writer.damage]);
      return this.#rejectAtOpen(writer.message);
    }
    writer.audit.addFull(writer.lastFull);
    const damage = damageOf(chain) ?? damageOf(chain, await writer.probe());
    if (damage !== undefined) return this.#rejectAtOpen(damage);
    writer.audit.findLost(chain, [], this.#expiredIndex(chain, chains));
    this.#use(writer);
    await calls.logInfo("resumed the backup chain", {
      chain: writer.name,
      index: writer.end.index,
    });
  }

  /** Counts as a failed verification, because the chain is replaced before it can be verified. */
  async #rejectAtOpen(damage: string): Promise<void> {
    await this.#context.calls.countFailure("verify", damage);
    await this.replaceDamaged(damage);
  }

  /** Only this chain may be resumed. Otherwise a restore could not identify the latest state. */
  #newestChain(chains: readonly Chain[]): UsableChain | undefined {
    this.#context.archiveClock.restart(chains);
    const own = ownChains(this.#context, chains);
    return own
      .filter((chain) => !own.some((other) => isBehind(chain, other)))
      .sort((a, b) => compareAge(lastConfirmed(a), lastConfirmed(b)))
      .at(-1);
  }

  async #writeSegments(): Promise<void> {
    const { calls } = this.#context;
    const writer = this.writer;
    if (writer === null) return;
    try {
      const goal = await calls.currentMark();
      while (this.writer === writer && writer.end.index < goal.index) {
        const marks = await calls.marksFrom(writer.end.index + 1, SEGMENT_MARKS);
        if (!(await writer.writeSegment(marks))) return;
        await this.#status.publish();
      }
    } catch (error) {
      if (!(error instanceof MissingEntryError)) throw error;
      this.startChain();
      await calls.countFailure(
        "gap",
        `${error.message}, so chain ${writer.name} ends at index ${writer.end.index}; starting a new chain`,
      );
    }
  }
}

/** Returns why a chain cannot be continued. An unreadable object matters only if the newest state needs it. */
function damageOf(chain: UsableChain, probed: readonly Damage[] = []): string | undefined {
  const needed = [...chain.unreadable.map(({ error }) => error), ...probed].find(({ object }) =>
    isNeededAfter(chain.fulls.at(-1)!, object),
  );
  return needed?.message ?? problemsOf(withoutUnreadable(chain))[0];
}
