/** Values that both the help and the commands use. */

/** The exit code of `import --check` if the cluster differs. No error uses it. */
export const DIFFERS_EXIT_CODE = 7;
export const MAX_DEPTH = 64;

export const CHOICES = {
  format: ["yaml", "json", "csv", "properties", "env"],
  "empty-values": ["import", "skip"],
};
