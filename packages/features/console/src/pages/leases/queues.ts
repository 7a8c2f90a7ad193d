/** Locks and elections as the plain API reports them. */

export interface Participant {
  readonly key: string;
  /** Omitted if the value is long, in which case `size` is set instead. */
  readonly value?: string;
  readonly size?: number;
  readonly lease: string;
  readonly token: number;
}

export interface Queue {
  readonly name: string;
  readonly holder: Participant;
  /** The first waiters in the queue. The list may be truncated. */
  readonly waiters: readonly Participant[];
  readonly waiterCount: number;
}

export const isElection = ({ holder }: Queue): boolean => holder.value !== "";
