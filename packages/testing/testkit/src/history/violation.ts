/** The result type of the checkers: a violation of a guarantee in docs/spec/reliability.md 1. */

export type PromiseId = "P1" | "P2" | "P3" | "P4" | "P5" | "P6" | "P7" | "P8" | "P9" | "P13";

/** Machine-readable category of a violation, for statistics and tests. */
export type ViolationKind =
  | "lost write"
  | "revision reused"
  | "revision gap"
  | "wrong content"
  | "wrong answer"
  | "stale read"
  | "order"
  | "refused effect"
  | "done twice"
  | "effect before call"
  | "unexplained effect"
  | "refusal without reason"
  | "compaction"
  | "lease early"
  | "lease ended"
  | "lease keys"
  | "unfenced"
  | "watch order"
  | "watch duplicate"
  | "watch lost"
  | "watch atomic"
  | "watch start"
  | "watch filter"
  | "watch content"
  | "watch previous"
  | "watch progress"
  | "watch cancel"
  | "watch protocol"
  | "members differ"
  | "cycle";

export interface Violation {
  readonly promise: PromiseId;
  readonly kind: ViolationKind;
  /** One-line description of the expected and the actual behavior. */
  readonly text: string;
  /** IDs of the operations involved. */
  readonly operations: readonly number[];
  /** IDs of the watches involved. */
  readonly watches: readonly number[];
}
