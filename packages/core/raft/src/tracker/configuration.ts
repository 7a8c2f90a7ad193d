/**
 * A cluster configuration: the voters and learners. docs/spec/raft.md 13.1.
 *
 * Values are immutable and their lists are sorted in ascending order.
 */

import type { ConfState } from "../messages.ts";

export interface Configuration {
  readonly voters: readonly bigint[];
  readonly learners: readonly bigint[];
}

export const EMPTY_CONFIGURATION: Configuration = {
  voters: [],
  learners: [],
};

/** Converts to the ConfState stored in snapshots. */
export function toConfState(configuration: Configuration): ConfState {
  return {
    voters: [...configuration.voters],
    learners: [...configuration.learners],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
}

/** Formats a configuration on one line, as etcd does. */
export function renderConfiguration(configuration: Configuration): string {
  let text = `voters=${idList(configuration.voters)}`;
  if (configuration.learners.length > 0) text += ` learners=${idList(configuration.learners)}`;
  return text;
}

function idList(ids: readonly bigint[]): string {
  return `(${ids.map((id) => id.toString(16)).join(" ")})`;
}
