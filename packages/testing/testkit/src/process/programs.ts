/** Finds the executables that a test needs, and builds the skip message if one is missing. */

import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";

/**
 * Returns the absolute path of an executable on PATH, or null. A name with a slash is treated as a
 * path.
 */
export function findProgram(name: string): string | null {
  const candidates = name.includes("/")
    ? [name]
    : (process.env["PATH"] ?? "")
        .split(delimiter)
        .filter((directory) => directory !== "")
        .map((directory) => join(directory, name));
  for (const candidate of candidates) {
    try {
      accessSync(candidate, constants.X_OK);
      return candidate;
    } catch {
      // Try the next directory.
    }
  }
  return null;
}

/**
 * Returns the value for a test's `skip` option: false if all executables are found, otherwise a
 * message that lists the missing ones.
 */
export function skipWithout(...names: readonly string[]): string | false {
  const missing = names.filter((name) => findProgram(name) === null);
  return missing.length === 0 ? false : `not on PATH: ${missing.join(", ")}`;
}
