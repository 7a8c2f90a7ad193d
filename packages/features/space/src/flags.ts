import { flag } from "@kvorum/server/extension";

const group = "Automatic maintenance";

export const flags = {
  "auto-defrag": flag(
    group,
    "boolean",
    false,
    "Defragment this member when much of its database file is free, one member at a time.",
  ),
  "auto-space-recovery": flag(
    group,
    "boolean",
    false,
    "Near the quota, compact history, defragment and disarm this member's NOSPACE alarm. Never deletes keys.",
  ),
  "auto-space-min-history": flag(
    group,
    "duration",
    5 * 60_000,
    "History that --auto-space-recovery never compacts.",
  ),
  "auto-space-max-disarms": flag(
    group,
    "uint",
    3,
    "How often per hour --auto-space-recovery may disarm this member's alarm.",
  ),
};

export type Flags = typeof flags;
