/**
 * Verifies a chain in two passes. The first pass checks that every object exists and matches its
 * checksum. The second pass replays the log from each full snapshot and compares the result with
 * the next full snapshot. If the chain is encrypted, the second pass needs the private key.
 */

import {
  applySegments,
  type Chain,
  type Damage,
  describePoint,
  differences,
  expiredIndex,
  fullDataName,
  gapName,
  gapsOf,
  isUsable,
  loadFull,
  type Manifest,
  manifestName,
  ObjectError,
  orObjectError,
  type Point,
  type ReplayContext,
  type ReplayState,
  readAhead,
  type SegmentFile,
  type SegmentHeader,
  type UsableChain,
} from "@kvorum/archive";

type Position = Pick<Point, "index" | "revision">;
export type ReadContext = Pick<ReplayContext, "archive" | "onProgress">;

export interface Problem extends Damage {
  /** The newest restorable state that precedes the object, or null if there is none. */
  readonly lastRestorable: Position | null;
}

export interface Verification {
  readonly chain: string;
  readonly depth: "replay" | "checksums";
  readonly fullsCount: number;
  readonly segmentsCount: number;
  readonly problems: readonly Problem[];
}

export function describeProblem({ message, lastRestorable: point }: Problem): string {
  return point === null
    ? `${message}; the chain has no earlier restorable point`
    : `${message}; the last restorable point before it is ${describePoint(point)}`;
}

export interface CheckOptions {
  readonly nowMs: number;
  /** All chains of the archive, whose writers may have removed expired objects from this one. */
  readonly chains?: readonly Chain[];
}

/** @param options.fullsCount - limits the check to the newest full snapshots and the log after them. */
export async function verifyChain(
  context: ReplayContext,
  whole: Chain,
  options: CheckOptions & { readonly fullsCount?: number },
): Promise<Verification> {
  const fulls = whole.fulls.slice(-(options.fullsCount ?? whole.fulls.length));
  const firstIndex = options.fullsCount === undefined ? 0 : (fulls[0]?.index ?? 0);
  const chain = {
    ...whole,
    fulls,
    segments: whole.segments.filter(({ last }) => last > firstIndex),
  };
  const check = new ChainCheck(
    context,
    chain,
    Math.max(firstIndex, expiredIndex(whole, options.chains ?? [], options.nowMs)),
  );
  await check.checkObjects();
  const canReplay = !check.isEncrypted || context.archive.identities.length > 0;
  if (canReplay && isUsable(chain)) await check.replay(context, chain);
  return {
    chain: chain.name,
    depth: canReplay ? "replay" : "checksums",
    fullsCount: fulls.length,
    segmentsCount: chain.segments.length,
    problems: check.problems(),
  };
}

/** Runs the first pass only, and returns the chain with the damage that it has found. */
export async function withCheckedObjects(
  context: ReadContext,
  chain: Chain,
  { nowMs, chains = [] }: CheckOptions,
): Promise<Chain> {
  const check = new ChainCheck(context, chain, expiredIndex(chain, chains, nowMs));
  await check.checkObjects();
  const found = check.problems();
  const listed = chain.damage.filter(({ object }) => !found.some((one) => one.object === object));
  return { ...chain, damage: [...found, ...listed] };
}

class ChainCheck {
  isEncrypted: boolean;
  readonly #context: ReadContext;
  readonly #chain: Chain;
  /** Objects that end at or before this index may be absent. */
  readonly #expiredIndex: number;
  /** Maps an object name to its error and to the first index that the object affects. */
  readonly #errors = new Map<string, { error: ObjectError; index: number }>();
  readonly #intactFulls: Manifest[] = [];
  readonly #intactSegments: { first: number; last: number; lastMark: Position | null }[] = [];

  constructor(context: ReadContext, chain: Chain, expired: number) {
    this.#context = context;
    this.#chain = chain;
    this.#expiredIndex = expired;
    this.isEncrypted = chain.fulls.some(({ recipients }) => recipients.length > 0);
  }

  async checkObjects(): Promise<void> {
    const { archive, onProgress } = this.#context;
    const chain = this.#chain;
    const total = chain.fulls.length + chain.segments.length;
    let done = 0;
    const advance = (): void => {
      onProgress?.("verifying checksums", done, total);
      done++;
    };
    for (const error of chain.problems) {
      this.#report(error, Number.parseInt(error.object.slice(-21, -5), 16));
    }
    for (const full of chain.fulls) {
      advance();
      const errorsCount = this.#errors.size;
      for (const part of ["db", "v2"] as const) {
        const error = await orObjectError(archive.checkFile(fullDataName(full, part), full[part]));
        if (error instanceof ObjectError) this.#report(error, full.index);
      }
      if (this.#errors.size === errorsCount) this.#intactFulls.push(full);
    }
    const check = async ({ name }: SegmentFile) => (await archive.segment(name)).header;
    for await (const header of readAhead(chain.segments, check)) {
      const { first } = chain.segments[done - chain.fulls.length]!;
      advance();
      if (header instanceof ObjectError) this.#report(header, first);
      else await this.#noteSegment(header);
    }
    for (const gap of isUsable(chain) ? gapsOf(chain) : []) {
      // A full snapshot can be archived before the segment that leads up to it.
      // A heartbeat is written only after that segment.
      const isPending =
        (chain.heartbeat?.index ?? 0) < gap.first &&
        gap.last === chain.fulls.at(-1)!.index &&
        chain.segments.every(({ last }) => last < gap.first);
      if (gap.last <= this.#expiredIndex || isPending) continue;
      const first = Math.max(gap.first, this.#expiredIndex + 1);
      this.#report(new ObjectError(gapName(chain, { ...gap, first }), "is missing"), first);
    }
  }

  async #noteSegment({ first, last, marks, fullIndex, isEncrypted }: SegmentHeader): Promise<void> {
    const mark = marks.at(-1);
    const lastMark = mark === undefined ? null : { index: mark[0], revision: mark[1] };
    this.#intactSegments.push({ first, last, lastMark });
    this.isEncrypted ||= isEncrypted;
    const chain = this.#chain;
    const name = manifestName(chain.name, fullIndex);
    const isKnown = this.#errors.has(name) || chain.fulls.some(({ index }) => index === fullIndex);
    if (isKnown || fullIndex < this.#expiredIndex) return;
    if ((await orObjectError(this.#context.archive.manifest(chain.name, fullIndex))) === null) {
      this.#report(new ObjectError(name, "is missing"), fullIndex);
    }
  }

  async replay(context: ReplayContext, chain: UsableChain): Promise<void> {
    for (const full of this.#intactFulls) {
      const next = chain.fulls.find(({ index }) => index > full.index);
      const state = await loadFull(context, chain, full);
      try {
        this.#compare(state, full, "does not match its own files");
        // The first pass has already reported any missing or corrupt objects.
        const value = Math.min(next?.index ?? chain.end.index, this.#reach(full).index);
        await applySegments(context, chain, state, { kind: "index", value });
        if (state.index === next?.index) {
          this.#compare(
            state,
            next,
            `differs from the replay of the log since index ${full.index}`,
          );
        }
      } catch (error) {
        if (!(error instanceof ObjectError)) throw error;
        this.#report(error, state.index + 1);
      } finally {
        await state.close();
      }
    }
  }

  problems(): Problem[] {
    return [...this.#errors.values()]
      .sort((a, b) => a.index - b.index)
      .map(({ error, index }) => {
        const full = this.#intactFulls.findLast((candidate) => candidate.index < index);
        const lastRestorable = full === undefined ? null : this.#reach(full, index).position;
        return { ...error.damage, lastRestorable };
      });
  }

  /**
   * Returns the last index and the last known position that are reachable from `full` through
   * intact segments.
   */
  #reach(full: Manifest, limit = Number.POSITIVE_INFINITY): { index: number; position: Position } {
    let index = full.index;
    let position: Position = { index, revision: full.revision };
    for (const { first, last, lastMark } of this.#intactSegments) {
      if (first > index + 1 || first >= limit) break;
      index = Math.max(index, last);
      if (lastMark !== null && lastMark.index > position.index) position = lastMark;
    }
    return { index, position };
  }

  #compare(state: ReplayState, full: Manifest, problem: string): void {
    const found = differences(state.digest(), full.state);
    if (found.length === 0) return;
    const name = manifestName(full.chain, full.index);
    this.#report(new ObjectError(name, `${problem}: ${found.join(", ")}`), state.full.index + 1);
  }

  #report(error: ObjectError, index: number): void {
    if (!this.#errors.has(error.object)) this.#errors.set(error.object, { error, index });
  }
}
