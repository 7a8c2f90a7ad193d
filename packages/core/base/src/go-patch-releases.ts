/**
 * Patch releases of Go etcd that changed the result of applying a log entry. Kvorum has all of
 * these changes, so its data can diverge from that of a member that lacks one.
 */

export interface MissingGoFix {
  /** The first patch release of the same minor version that has the fix. */
  readonly fixedIn: string;
  /** Describes a release without the fix, as the predicate of a sentence. */
  readonly effect: string;
  /** Whether the difference matters only if authentication is enabled. */
  readonly needsAuth: boolean;
}

/** Newest first. */
const FIXES = [
  {
    // CVE-2026-44283. These releases also include the earlier fixes for nested transactions and for
    // the validation of permission ranges.
    releases: ["3.4.44", "3.5.30", "3.6.11"],
    effect: "checks fewer permissions in a transaction, so it applies writes that Kvorum denies",
    needsAuth: true,
  },
  {
    releases: ["3.4.34", "3.5.16"],
    effect: "drops a deletion at the compaction revision, which Kvorum keeps",
    needsAuth: false,
  },
];

/** Returns the one of `releases` that is a later patch release of the same series as `version`. */
export function nextPatchRelease(version: string, releases: readonly string[]): string | undefined {
  const [, series, patch] = /^(\d+\.\d+\.)(\d+)/.exec(version) ?? [];
  if (series === undefined) return undefined;
  return releases.find(
    (one) => one.startsWith(series) && Number(patch) < Number(one.slice(series.length)),
  );
}

/** Returns the fixes that a Go etcd release such as `3.5.21` lacks, newest first. */
export function missingGoFixes(version: string): MissingGoFix[] {
  return FIXES.flatMap(({ releases, ...fix }) => {
    const fixedIn = nextPatchRelease(version, releases);
    return fixedIn === undefined ? [] : [{ ...fix, fixedIn }];
  });
}
