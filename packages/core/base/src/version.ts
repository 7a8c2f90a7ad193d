/**
 * Version comparison between members. Only major and minor are compared; the patch is ignored.
 * docs/spec/apply.md 7.
 */

export interface MinorVersion {
  readonly major: number;
  readonly minor: number;
}

const SEMVER =
  /^(0|[1-9][0-9]{0,8})\.(0|[1-9][0-9]{0,8})\.(0|[1-9][0-9]{0,8})(?:-[0-9A-Za-z.-]+)?(?:\+[0-9A-Za-z.-]+)?$/;

/** Returns null if `text` is not a semantic version with all three numbers. */
export function parseVersion(text: string): MinorVersion | null {
  const match = SEMVER.exec(text);
  return match === null ? null : { major: Number(match[1]), minor: Number(match[2]) };
}

/** Returns a negative, zero or positive number if `a` is older than, equal to or newer than `b`. */
export function compareVersions(a: MinorVersion, b: MinorVersion): number {
  return a.major - b.major || a.minor - b.minor;
}

/** Formats as a cluster version, with patch 0. */
export function formatVersion({ major, minor }: MinorVersion): string {
  return `${major}.${minor}.0`;
}

/** Whether `lower` is exactly one minor version below `upper`. */
export function isOneMinorBelow(lower: MinorVersion, upper: MinorVersion): boolean {
  return lower.major === upper.major && lower.minor + 1 === upper.minor;
}

/**
 * Whether `text` is a later minor release than `other`. Returns false if either cannot be parsed.
 */
export function isNewerVersion(text: string, other: string): boolean {
  const a = parseVersion(text);
  const b = parseVersion(other);
  return a !== null && b !== null && compareVersions(a, b) > 0;
}
