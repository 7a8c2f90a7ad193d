/** Keeps the state that a dialog shows current, and checks it before a write. */

import { type Signal, signal } from "@preact/signals";
import { createContext } from "preact";
import { useContext, useLayoutEffect, useRef } from "preact/hooks";
import { READ_TIMEOUT_MS } from "../../api/client.ts";
import { type Resource, useResource } from "../../api/hooks.ts";
import { withTitle } from "../../api/problem.ts";
import { withTimeout } from "../../api/timeout.ts";
import type { DialogId } from "./ids.ts";

const REFRESH_MS = 2000;

/** One `useDialogState` call. */
interface Source {
  /** The error of the last read, if older data is being shown. */
  readonly error: unknown;
  /** Reads the state again, and returns whether it still matches what is shown. */
  isUnchanged(signal: AbortSignal): Promise<boolean>;
  reload(): void;
}

/** The state that the parts of one open dialog share. */
export class DialogScope {
  readonly id: DialogId;
  readonly sources: Signal<readonly Source[]> = signal([]);
  /** True from a submit until its result is known. */
  readonly isPending = signal(false);

  constructor(id: DialogId) {
    this.id = id;
  }

  /** Undefined unless the dialog shows data that could not be read again. */
  get readError(): unknown {
    return this.sources.value.find(({ error }) => error !== undefined)?.error;
  }

  /** Throws unless the dialog shows the current state. */
  async check(signal: AbortSignal): Promise<void> {
    const results = await Promise.all(
      this.sources.peek().map((source) => source.isUnchanged(signal)),
    ).catch((cause) => {
      throw withTitle("Nothing was changed, because the current state cannot be read.", cause);
    });
    if (results.includes(false))
      throw new Error("Nothing was changed, because the state has changed. Review it again.");
  }

  reload(): void {
    for (const source of this.sources.peek()) source.reload();
  }
}

export const ScopeContext = createContext<DialogScope | null>(null);

/** The reason why the dialog's change no longer applies, or null if it does. */
export const ObstacleContext = createContext<string | null>(null);

export function useScope(): DialogScope {
  const scope = useContext(ScopeContext);
  if (scope === null) throw new Error("A dialog must be declared with defineDialog");
  return scope;
}

/** Whether the enclosing dialog shows data that could not be read again. */
export const useIsOutdated = (): boolean => useScope().readError !== undefined;

export interface StateOptions<State> {
  /**
   * Selects the part of the state that the user's decision depends on, as JSON. If it differs just
   * before the write, nothing is written. The default is the whole state. Omit values that change
   * constantly. Null skips that read, for a write that is itself conditional on the state.
   */
  readonly basis?: ((state: State) => unknown) | null | undefined;
  /** State that the caller has just read. It is shown until the first read completes. */
  readonly initial?: State | undefined;
  /** The delay between reads. Defaults to 2 seconds. */
  readonly refreshMs?: number | undefined;
  /** The timeout of one read. Defaults to 10 seconds. */
  readonly timeoutMs?: number | undefined;
}

/**
 * Polls state for the enclosing dialog, which also checks it before a write. Call this directly for
 * state that depends on the form's fields. `error` is set only if there is no data to show.
 */
export function useDialogState<State>(
  read: (signal: AbortSignal) => Promise<State>,
  inputs: readonly unknown[],
  options: StateOptions<State> = {},
): Resource<State> {
  const { basis = (state) => state, refreshMs = REFRESH_MS, timeoutMs = READ_TIMEOUT_MS } = options;
  const scope = useScope();
  const load = (signal: AbortSignal) =>
    withTimeout((attempt) => read(attempt.signal), { signal, timeoutMs, isRead: true });
  const resource = useResource(load, inputs, { refreshMs, hasOwnNotice: true });
  // The effects of the dialog's own write must not change the dialog before the write returns.
  const shown = useRef(resource);
  if (!scope.isPending.value) shown.current = resource;
  const { data = options.initial, refreshError, error = refreshError } = shown.current;
  const isUnchanged = async (signal: AbortSignal) => {
    if (basis === null) return true;
    const current = await load(signal);
    return data === undefined || JSON.stringify(basis(data)) === JSON.stringify(basis(current));
  };
  useLayoutEffect(() => {
    const { reload } = resource;
    const source = { error: data === undefined ? undefined : error, isUnchanged, reload };
    scope.sources.value = [...scope.sources.peek(), source];
    return () => {
      scope.sources.value = scope.sources.peek().filter((one) => one !== source);
    };
  }, [data, error, ...inputs]);
  return { data, error: data === undefined ? error : undefined, reload: resource.reload };
}
