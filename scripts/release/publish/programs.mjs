// Runs the programs that publish a release.

import { spawnSync } from "node:child_process";

/** @param {string[]} names */
export function requirePrograms(names) {
  const missing = names.filter((name) => spawnSync(name, ["--version"]).error !== undefined);
  if (missing.length > 0) throw new Error(`not on PATH: ${missing.join(", ")}`);
}

/**
 * Runs a query and returns its stdout, or null if the queried object does not exist.
 * @param {string} program
 * @param {string[]} args
 * @param {{ cwd: string, notFound: RegExp }} options - `notFound` matches the program's error for
 *   a missing object.
 * @throws Error for any other failure, which must not be mistaken for permission to upload.
 */
export function lookUp(program, args, { cwd, notFound }) {
  const { error, status, stdout, stderr } = spawnSync(program, args, { cwd, encoding: "utf8" });
  if (error !== undefined) throw error;
  if (status === 0) return stdout;
  if (notFound.test(stderr)) return null;
  throw new Error(`${program} ${args.join(" ")}: exit code ${status}\n${stderr}`);
}
