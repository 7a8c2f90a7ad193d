/** The result of `Queue.counts()`. */
export interface QueueCounts {
  /** The items that a worker can take now. */
  readonly waiting: number;
  /** The items that a worker holds. */
  readonly inProgress: number;
  /** The items that wait for their first delivery or for a retry. */
  readonly delayed: number;
  /** The dead letters. */
  readonly dead: number;
}
