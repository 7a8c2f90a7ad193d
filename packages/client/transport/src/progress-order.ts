/**
 * Determines whether a member responds to a watch progress request in order, that is, after all
 * events up to the reported revision. etcd before 3.4.25 and 3.5.8 responds immediately, while
 * events may still be in flight.
 */

/** For each affected minor version, the first patch release that responds in order. */
const FIRST_ORDERLY_PATCH: { readonly [minor: string]: number } = { "3.4": 25, "3.5": 8 };
const LAST_UNORDERLY_MINOR = 5;

/** @param version - the version as members report it, such as `3.5.7` */
export function reportsProgressInOrder(version: string): boolean {
  const match = /^(\d+)\.(\d+)\.(\d+)(-?)/.exec(version);
  if (match === null) return false;
  const [major, minor, patch] = match.slice(1, 4).map(Number) as [number, number, number];
  if (major !== 3) return major > 3;
  if (minor > LAST_UNORDERLY_MINOR) return true;
  return patch >= (FIRST_ORDERLY_PATCH[`3.${minor}`] ?? Number.POSITIVE_INFINITY);
}
