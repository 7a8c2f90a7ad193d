/** The memory that a member has left for new instances. Only scopes close to their limit appear. */

import { hash } from "./hash.ts";

/** Bytes by `spaceKey()`, and under `TOTAL_SPACE` for all services together. */
export type FreeSpace = Readonly<Record<string, number>>;

export const TOTAL_SPACE = "total";

/** A hash, because every client may read the checkers' records, but not every service's name. */
export const spaceKey = (service: string): string => hash(service).toString(16);

export function fitsInto(space: FreeSpace, service: string, bytes: number): boolean {
  return [TOTAL_SPACE, spaceKey(service)].every((key) => bytes <= (space[key] ?? bytes));
}

/** The gRPC method, with JSON messages, that reports whether a member ignores keys for lack of memory. */
export const ADMISSION_CALL = "/kvorum.Catalog/Admission";

export interface AdmissionRequest {
  /** The keys, which the caller must be permitted to write. */
  readonly entries: readonly { readonly keyBase64: string }[];
}

export interface AdmissionResponse {
  /** Whether at least one of the keys is ignored. */
  readonly isIgnored: boolean;
}
