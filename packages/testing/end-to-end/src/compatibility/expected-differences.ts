/**
 * The differences from the last release that the gate accepts. Each entry names the wrong result that
 * was corrected, or the intended break. If it can break a correct program, the changelog must list it
 * under "Action required", with an upgrade step. Empty the list after a release.
 */

export interface ExpectedDifference {
  /** Matches a finding's text, followed by a line break and its details. */
  readonly finding: RegExp;
  readonly reason: string;
}

export const EXPECTED_DIFFERENCES: readonly ExpectedDifference[] = [];
