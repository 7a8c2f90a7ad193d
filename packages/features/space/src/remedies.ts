import type { Blocker } from "./policy.ts";

/** Explains each blocker to operators, in the log and in the console. */
export const remedies: Readonly<Record<Blocker, string>> = {
  corrupt: "A CORRUPT alarm is active. Replace the corrupt member and disarm the alarm.",
  defrag_failed: "Defragmentation failed. The disk needs free space for a copy of the data.",
  disarm_limit:
    "The NOSPACE alarm has returned more often than --auto-space-max-disarms allows per hour. Stop the client that fills the database or raise --quota-backend-bytes, then run 'etcdctl alarm disarm'.",
  live_data:
    "Current keys fill most of the quota, and no history is left to compact. Delete keys or raise --quota-backend-bytes.",
  min_history:
    "The remaining history is newer than --auto-space-min-history. Recovery resumes as it ages.",
  other_alarm:
    "Another member has a NOSPACE alarm. If that member does not run --auto-space-recovery, defragment it and run 'etcdctl alarm disarm'.",
  unhealthy: "Defragmentation waits until every voter is healthy.",
};
