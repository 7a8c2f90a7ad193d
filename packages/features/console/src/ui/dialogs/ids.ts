/** Every dialog of the console. `pages/dialogs.integration.test.ts` needs a scenario for each. */

// biome-ignore format: one line per group
export const DIALOG_IDS = [
  // Overview
  // Access
  // Leases
  "grant-lease",
  // Services

  // Keys and changes
] as const;

export type DialogId = (typeof DIALOG_IDS)[number];
