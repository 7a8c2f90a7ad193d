/**
 * Verifies a chain in two passes. The first pass checks that every object exists and matches its
 * checksum. The second pass replays the log from each full snapshot and compares the result with
 * the next full snapshot. If the chain is encrypted, the second pass needs the private key.
 */

import {
  type Chain,
  expiredIndex,
  gapName,
  gapsOf,
  isUsable,
  type UsableChain,
} from "../archive/chains.ts";
import { type Damage, ObjectError, orObjectError } from "../errors.ts";
import {
  describePoint,
  type Manifest,
  type Point,
  type SegmentHeader,
} from "../format/metadata.ts";
import { manifestName } from "../format/names.ts";
import { applySegments, loadFull, type ReplayContext } from "./replay.ts";
import { differences, type ReplayState } from "./replay-state.ts";

type Position = Pick<Point, "index" | "revision">;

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

/** @param options.fullsCount - limits the check to the newest full snapshots and the log after them. */
export async function verifyChain(
  context: ReplayContext,
  whole: Chain,
  options: { readonly nowMs: number; readonly fullsCount?: number },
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
    Math.max(firstIndex, expiredIndex(whole, options.nowMs)),
  );
  await check.checkObjects();
  const canReplay = !check.isEncrypted || context.archive.identities.length > 0;
  if (canReplay && isUsable(chain)) await check.replay(chain);
  return {
    chain: chain.name,
    depth: canReplay ? "replay" : "checksums",
    fullsCount: fulls.length,
    segmentsCount: chain.segments.length,
    problems: check.problems(),
  };
}

class ChainCheck {
  isEncrypted: boolean;
  readonly #context: ReplayContext;
  readonly #chain: Chain;
  /** Objects that end at or before this index may be absent. */
  readonly #expiredIndex: number;
  /** Maps an object name to its error and to the first index that the object affects. */
  readonly #errors = new Map<string, { error: ObjectError; index: number }>();
  readonly #intactFulls: Manifest[] = [];
  readonly #intactSegments: { first: number; last: number; lastMark: Position | null }[] = [];

  constructor(context: ReplayContext, chain: Chain, expired: number) {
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
    for (const error of chain.problems) {
      this.#report(error, Number.parseInt(error.object.slice(-21, -5), 16));
    }
    for (const full of chain.fulls) {
      onProgress?.("verifying checksums", done++, total);
      const error = await orObjectError(archive.checkFull(full));
      if (error instanceof ObjectError) this.#report(error, full.index);
      else this.#intactFulls.push(full);
    }
    for (const { name, first } of chain.segments) {
      onProgress?.("verifying checksums", done++, total);
      const segment = await orObjectError(archive.segment(name));
      if (segment instanceof ObjectError) this.#report(segment, first);
      else await this.#noteSegment(segment.header);
    }
    for (const gap of isUsable(chain) ? gapsOf(chain) : []) {
      // A full snapshot can be archived before the segment that leads up to it.
      const isPending =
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

  async replay(chain: UsableChain): Promise<void> {
    for (const full of this.#intactFulls) {
      const next = chain.fulls.find(({ index }) => index > full.index);
      const state = await loadFull(this.#context, chain, full);
      try {
        this.#compare(state, full, "does not match its own files");
        // The first pass has already reported any missing or corrupt objects.
        const value = Math.min(next?.index ?? chain.end.index, this.#reach(full).index);
        await applySegments(this.#context, chain, state, { kind: "index", value });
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
