/** Reads the simulated archive as the `kvorum backup` commands do, and compares it with the history. */

import assert from "node:assert/strict";
import { type Archive, BackupError, findRestorePoint, parseName, summarize } from "@kvorum/archive";
import { messageOf } from "@kvorum/base";
import { HEARTBEAT_INTERVALS } from "../../limits.ts";
import type { MemberBackupStatus } from "../../writer/status.ts";
import type { ModelCluster } from "./cluster.ts";
import { Reader } from "./reader.ts";

/** How far `--time` may be off: the delay of a mark, and clock steps and partitions too short to detect. */
export const TIME_SLACK_MS = 4500;

export class Checks {
  readonly #cluster: ModelCluster;
  readonly #archive: Archive;
  /** The objects that each successful restore has read. It is repeated only if one of them changes. */
  readonly #restored = new Map<string, Map<string, Buffer | undefined>>();
  readonly #reader: Reader;

  constructor(cluster: ModelCluster) {
    this.#cluster = cluster;
    const { store, world } = cluster;
    this.#reader = new Reader(cluster);
    this.#archive = this.#reader.archive;
    store.onRemove = (name) => {
      const parsed = parseName(name);
      if (parsed?.kind !== "segment" && parsed?.kind !== "manifest") return;
      const ageMs = world.nowMs - cluster.history[parsed.index]!.timeMs;
      // The archive clocks of concurrent writers can differ by the age of the last heartbeat.
      const { retentionMs, segmentIntervalMs } = cluster.settings;
      if (ageMs >= retentionMs - (HEARTBEAT_INTERVALS + 1) * segmentIntervalMs - TIME_SLACK_MS)
        return;
      world.fail(new Error(`retention: ${name} was removed at the age of ${ageMs} ms`));
    };
  }

  /** Returns the writers if `kvorum backup status` would report no problem, or null otherwise. */
  okWriters(): MemberBackupStatus[] | null {
    const writers = this.#cluster.members
      .flatMap(({ backups }) => backups?.status() ?? [])
      .filter(({ role }) => role === "writer");
    const isOk = ({ healthy, errors, chain }: MemberBackupStatus) =>
      healthy &&
      chain !== null &&
      Object.entries(errors).every(
        // Retention reports the chains that it keeps because of an unreadable object.
        ([operation, message]) =>
          operation === "retention" && /^kept .* is unreadable/.test(message),
      );
    return writers.length > 0 && writers.every(isOk) ? writers : null;
  }

  /** Restores every index and revision that `kvorum backup list` offers. */
  async checkOfferedPoints(): Promise<void> {
    const { objects } = this.#cluster.store;
    const chains = await this.#archive.chains();
    for (const { name, ranges } of await summarize(
      this.#archive,
      chains,
      this.#cluster.world.nowMs,
    )) {
      for (const { from, to } of ranges) {
        for (const kind of ["index", "revision"] as const) {
          for (let value = from[kind]; value <= to[kind]; value++) {
            const key = `${kind} ${value} of ${name}`;
            const reads = this.#restored.get(key);
            if (reads && [...reads].every(([object, bytes]) => objects.get(object) === bytes))
              continue;
            this.#reader.reads = new Map();
            try {
              assert.equal(
                (await this.#reader.restore(chains, { kind, value }, name))[kind],
                value,
              );
              this.#restored.set(key, this.#reader.reads);
            } catch (error) {
              if (this.#isUndetected(error)) continue;
              throw new Error(`offered point: ${key}: ${messageOf(error)}`);
            } finally {
              this.#reader.reads = new Map();
            }
          }
        }
      }
    }
  }

  /**
   * Checks that every index since the first snapshot is restorable, or is in a hole that
   * `backup list` and a writer's status report. Nothing may have expired.
   */
  async checkCompleteness(mayHaveHoles: boolean): Promise<void> {
    const summaries = await summarize(this.#archive, await this.#archive.chains(), 0);
    const ranges = summaries.flatMap((chain) => chain.ranges);
    const holes = summaries
      .flatMap((chain) => chain.holes)
      .map((hole) => hole.match(/\d+/g)!.map(Number));
    const firstIndex = Math.min(...ranges.map(({ from }) => from.index));
    for (let index = firstIndex; index <= this.#cluster.lastIndex; index++) {
      if (ranges.some(({ from, to }) => from.index <= index && index <= to.index)) continue;
      assert.ok(mayHaveHoles, `hole: index ${index} was never archived, although a member had it`);
      assert.ok(
        holes.some(([first, last]) => first! <= index && index <= last!),
        `hole: the list does not report index ${index}`,
      );
      assert.ok(
        // A writer cannot find a hole after a chain that it cannot read, and reports that chain instead.
        this.okWriters()!.some(({ holes, unreadable }) => holes.length > 0 || unreadable),
        `hole: no status reports index ${index}`,
      );
    }
  }

  #isUndetected(error: unknown): boolean {
    const isCorrupt = [...this.#reader.reads.keys()].some((name) =>
      this.#cluster.corrupted.has(name),
    );
    return error instanceof BackupError && isCorrupt;
  }

  /** Checks that a restore without a target reaches `index`. */
  async checkLatest(label: string, index: number, chain: string): Promise<void> {
    const chains = await this.#archive.chains();
    const state = await this.#reader
      .restore(chains, { kind: "latest" }, chain)
      .catch((error: unknown) => {
        // An unreadable chain could be the newest one, so the operator must confirm the other.
        const [, older] = /is corrupt.*use --chain (\S+)$/.exec(messageOf(error)) ?? [];
        if (older !== undefined) return this.#reader.restore(chains, { kind: "latest" }, older);
        throw new Error(`${label}: ${messageOf(error)}`);
      });
    assert.ok(state.index >= index, `${label}: the archive ends at ${state.index}, not ${index}`);
  }

  /**
   * Unless `--time` fails or warns, it must select a state that was current when some member's
   * clock showed that time. Returns whether it selected a state without a warning.
   */
  async checkTime(value: number, chain: string): Promise<boolean> {
    const { history, members, world } = this.#cluster;
    const chains = await this.#archive.chains();
    const point = await findRestorePoint(
      this.#archive,
      chains,
      { kind: "time", value },
      chain,
    ).catch((error: unknown) => {
      if (error instanceof BackupError) return null;
      throw error;
    });
    if (point === null || point.warning) return false;
    const fromMs = history[point.stop.value]!.timeMs - TIME_SLACK_MS;
    const toMs = (history[point.stop.value + 1]?.timeMs ?? world.nowMs) + TIME_SLACK_MS;
    const isRight = members.some(({ host: { clockHistory } }) =>
      clockHistory.some(({ sinceMs, offsetMs }, i) => {
        const untilMs = clockHistory[i + 1]?.sinceMs ?? world.nowMs;
        const trueMs = value - offsetMs;
        return (
          trueMs >= Math.max(fromMs, sinceMs - TIME_SLACK_MS) &&
          trueMs <= Math.min(toMs, untilMs + TIME_SLACK_MS)
        );
      }),
    );
    const seconds = (value - world.time.wallStartMs) / 1000;
    assert.ok(isRight, `--time: ${seconds} selected index ${point.stop.value}`);
    return true;
  }
}
