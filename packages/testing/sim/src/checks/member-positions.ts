/** Records each member's applied index over time, which bounds how stale its local state can be. */

export class MemberPositions {
  readonly #positions: { member: string; index: number; highest: number; sinceMs: number }[] = [];

  /** Call when a member has opened its store or applied an entry. `nowMs` is the true time. */
  record(member: string, index: number, nowMs: number): void {
    const highest = Math.max(index, this.#positions.at(-1)?.highest ?? 0);
    this.#positions.push({ member, index, highest, sinceMs: nowMs });
  }

  /** Returns an index that the member had applied before `atMs`. A snapshot may have followed. */
  ofMember(member: string, atMs: number): number {
    return (
      this.#positions.findLast((one) => one.sinceMs < atMs && one.member === member)?.index ?? 0
    );
  }

  /** Returns the highest index that any member had applied by `atMs`. */
  highest(atMs: number): number {
    return this.#positions.findLast(({ sinceMs }) => sinceMs <= atMs)?.highest ?? 0;
  }
}
