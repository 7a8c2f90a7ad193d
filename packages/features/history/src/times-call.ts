/** The admin call through which `kvorum history` looks up times if the plain API is off. */

import type { PossibleRevisions, TimeJson } from "@kvorum/feature-kit";

export const TIMES_CALL = "/kvorum.History/Times";

/** The most revisions in one call, and the most changes that `kvorum history` lists. */
export const MAX_REVISIONS = 10_000;

export interface TimesRequest {
  readonly revisions?: readonly number[];
  /** A time or an age. An age is measured on the member's clock. */
  readonly at?: string | undefined;
}

export interface TimesResponse {
  /** One item for each of `revisions`. */
  readonly times: readonly (TimeJson | null)[];
  readonly at: PossibleRevisions | null;
}
