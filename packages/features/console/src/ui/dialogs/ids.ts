/** Every dialog of the console. `pages/dialogs.integration.test.ts` needs a scenario for each. */

// biome-ignore format: one line per group
export const DIALOG_IDS = [
  // Overview
  "compact", "defragment", "download-snapshot", "disarm",
  "add-member", "start-member", "change-peer-urls", "promote", "remove-member", "make-leader",
  // Access
  "enable-auth", "disable-auth", "add-user", "edit-roles", "change-password", "delete-user",
  "add-role", "delete-role", "add-permission", "revoke-permission",
  // Leases
  "lease", "grant-lease", "revoke-lease", "evict", "create-key", "change-lease",
  // Services
  "instance", "drain", "deregister",
  // Backups
  "back-up-now", "restore-command",

  // Keys and changes
  "copy-keys", "delete-key", "delete-prefix", "import-keys", "restore-keys", "change-delimiter",
  "undo-operation", "continue-operation", "continue-import", "review-save", "save-conflict",
] as const;

export type DialogId = (typeof DIALOG_IDS)[number];
