/** Connects asynchronous calls to components. */

import { useEffect, useMemo, useState } from "preact/hooks";
import type { Query } from "../text/bytes.ts";
import { get, sleep } from "./client.ts";

export interface Resource<Data> {
  /**
   * Undefined until the first load for the current inputs completes. The previous data is kept if a
   * reload fails.
   */
  readonly data: Data | undefined;
  readonly error: unknown;
  reload(): void;
}

/**
 * Runs `load` when `inputs` change, and aborts the previous run.
 * @param options.refreshMs - the delay after each run before `load` runs again. Reloads happen only
 *   while the tab is visible.
 */
export function useResource<Data>(
  load: (signal: AbortSignal) => Promise<Data>,
  inputs: readonly unknown[],
  { refreshMs }: { readonly refreshMs?: number | undefined } = {},
): Resource<Data> {
  const identity = useMemo(() => ({}), inputs);
  const [state, setState] = useState<{ identity?: object; data?: Data; error?: unknown }>({});
  const [reloads, setReloads] = useState(0);
  useEffect(() => {
    const controller = new AbortController();
    const { signal } = controller;
    const loadOnce = async () => {
      try {
        const data = await load(signal);
        if (!signal.aborted) setState({ identity, data });
      } catch (error) {
        if (signal.aborted) return;
        setState((old) => (old.identity === identity ? { ...old, error } : { identity, error }));
      }
    };
    void (async () => {
      await loadOnce();
      while (refreshMs !== undefined && !signal.aborted) {
        await sleep(refreshMs, signal);
        if (!signal.aborted && !document.hidden) await loadOnce();
      }
    })();
    return () => controller.abort();
  }, [identity, reloads, refreshMs]);
  const { data, error } = state.identity === identity ? state : {};
  return { data, error, reload: () => setReloads((count) => count + 1) };
}

/** Polls a GET route. The data is discarded if the path or the query changes. */
export function usePolled<Data>(path: string, query: Query, refreshMs: number): Resource<Data> {
  const load = (signal: AbortSignal) => get<Data>(path, query, signal);
  return useResource(load, [path, JSON.stringify(query)], { refreshMs });
}

export interface Action<Args extends unknown[]> {
  /** Does nothing while a previous run is pending. */
  run(...args: Args): void;
  readonly isPending: boolean;
  readonly error: unknown;
}

/** Tracks an operation that the user starts, such as submitting a form. */
export function useAction<Args extends unknown[]>(
  action: (...args: Args) => Promise<unknown>,
): Action<Args> {
  const [state, setState] = useState<{ isPending: boolean; error?: unknown }>({ isPending: false });
  const run = (...args: Args): void => {
    if (state.isPending) return;
    setState({ isPending: true });
    action(...args).then(
      () => setState({ isPending: false }),
      (error: unknown) => setState({ isPending: false, error }),
    );
  };
  return { run, isPending: state.isPending, error: state.error };
}
