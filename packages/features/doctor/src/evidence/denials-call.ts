export const DENIALS_CALL = "/kvorum.Diagnosis/Denials";

/** A range that a user has recently been denied. `key` and `rangeEnd` are as in a request, in base64. */
export interface RecentDenial {
  readonly user: string;
  readonly access: "read" | "write";
  readonly key: string;
  readonly rangeEnd: string;
  /** The time since the last denial. */
  readonly ageMs: number;
}

export interface DenialsReport {
  readonly denials: readonly RecentDenial[];
}
