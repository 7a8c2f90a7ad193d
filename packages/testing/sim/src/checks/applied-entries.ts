/**
 * Notifies a checker of each entry that a store applies, whether synchronously or incrementally.
 */

import type { ApplyOutcome, CommittedEntry, Store } from "@kvorum/store";

/**
 * @param options.before - called before each entry is applied, to capture the state that the
 *   checker needs
 */
export function followEntries<Before>(
  store: Store,
  options: {
    readonly before: () => Before;
    readonly applied: (entry: CommittedEntry, outcome: ApplyOutcome, before: Before) => void;
  },
): void {
  const apply = store.apply.bind(store);
  const startApply = store.startApply.bind(store);
  const resumeApply = store.resumeApply.bind(store);
  let unfinished: { readonly entry: CommittedEntry; readonly before: Before } | null = null;
  const took = (outcome: ApplyOutcome | null): ApplyOutcome | null => {
    if (outcome === null) return null;
    const { entry, before } = unfinished!;
    unfinished = null;
    options.applied(entry, outcome, before);
    return outcome;
  };
  store.apply = (entry, context) => {
    unfinished = { entry, before: options.before() };
    return took(apply(entry, context))!;
  };
  store.startApply = (entry, context, shouldYield) => {
    unfinished = { entry, before: options.before() };
    return took(startApply(entry, context, shouldYield));
  };
  store.resumeApply = (shouldYield) => took(resumeApply(shouldYield));
}
