/** Unsaved edits. They survive navigation within the console, and the browser warns before a reload. */

import { bareValue } from "@kvorum/key-formats/consul";
import { signal } from "@preact/signals";
import type { FullEntry } from "../data/store.ts";
import { type Input, valueOfInput } from "../value/value-input.tsx";

export interface Draft {
  /** The entry that the edit started from. */
  readonly base: FullEntry;
  readonly input: Input;
}

export const drafts = signal<ReadonlyMap<string, Draft>>(new Map());

export function setDraft(key: string, draft: Draft | null): void {
  const next = new Map(drafts.value);
  if (draft === null) next.delete(key);
  else next.set(key, draft);
  drafts.value = next;
}

/**
 * Closes the draft of a saved entry, and returns true. If the user has typed more during the save,
 * the draft continues from that entry instead.
 */
export function finishDraft(saved: FullEntry): boolean {
  const input = drafts.peek().get(saved.key)?.input;
  const isFinished = input === undefined || valueOfInput(input) === bareValue(saved);
  setDraft(saved.key, isFinished ? null : { base: saved, input });
  return isFinished;
}

addEventListener("beforeunload", (event) => {
  const isChanged = ({ base, input }: Draft) => valueOfInput(input) !== bareValue(base);
  if ([...drafts.value.values()].some(isChanged)) event.preventDefault();
});
