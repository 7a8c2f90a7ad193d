/** Values that both the help and the commands use. */

export const MAX_DEPTH = 64;

export const CHOICES = {
  format: ["yaml", "json", "csv", "properties", "env"],
  "empty-values": ["import", "skip"],
};
