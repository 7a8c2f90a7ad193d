/** Connects asynchronous calls to components. */

import { signal } from "@preact/signals";
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Query } from "../text/bytes.ts";
import { get, sleep } from "./client.ts";
import { Problem } from "./problem.ts";

const REFRESH_MS = 5000;

export interface Resource<Data> {
  /**
   * Undefined until the first load for the current inputs completes. The previous data is kept if a
   * reload fails.
   */
  readonly data: Data | undefined;
  /** Why there is no data. */
  readonly error: unknown;
  /** Why `data` could not be read again. The shell reports this, so a page does not have to. */
  readonly refreshError?: unknown;
  reload(): void;
}

export interface Outdated {
  /** When the data was read, in milliseconds since the epoch. */
  readonly loadedAt: number;
  readonly error: unknown;
  reload(): void;
}

/** The mounted resources whose data could not be read again. */
export const outdatedResources = signal<readonly Outdated[]>([]);

/** Lists data in `outdatedResources` while it has an error. `useResource` does this itself. */
export function useOutdated(outdated: Outdated): void {
  useEffect(() => {
    if (outdated.error === undefined) return;
    outdatedResources.value = [...outdatedResources.peek(), outdated];
    return () => {
      outdatedResources.value = outdatedResources.peek().filter((one) => one !== outdated);
    };
  }, [outdated.error]);
}

interface ResourceOptions {
  /** The delay after each run before `load` runs again, or null for none. Defaults to 5 seconds. */
  readonly refreshMs?: number | null | undefined;
  /** Keeps the resource out of `outdatedResources`, because the caller shows `refreshError`. */
  readonly hasOwnNotice?: boolean;
}

async function untilVisible(signal: AbortSignal): Promise<void> {
  while (document.hidden && !signal.aborted) {
    await new Promise((resolve) =>
      document.addEventListener("visibilitychange", resolve, { once: true, signal }),
    );
  }
}

/** Runs `load` when `inputs` change, and then periodically while the tab is visible. */
export function useResource<Data>(
  load: (signal: AbortSignal) => Promise<Data>,
  inputs: readonly unknown[],
  { refreshMs = REFRESH_MS, hasOwnNotice = false }: ResourceOptions = {},
): Resource<Data> {
  type State = { identity?: object; data?: Data; loadedAt?: number; error?: unknown };
  const identity = useMemo(() => ({}), inputs);
  const [state, setState] = useState<State>({});
  const [reloads, setReloads] = useState(0);
  useEffect(() => {
    const controller = new AbortController();
    const { signal } = controller;
    void (async () => {
      while (!signal.aborted) {
        let maxDelayMs = Number.POSITIVE_INFINITY;
        try {
          const data = await load(signal);
          if (!signal.aborted) setState({ identity, data, loadedAt: Date.now() });
        } catch (error) {
          if (signal.aborted) return;
          setState((old) => (old.identity === identity ? { ...old, error } : { identity, error }));
          // A resource that is rarely refreshed must not stay outdated after the member is back.
          if (error instanceof Problem && error.status === 0) maxDelayMs = REFRESH_MS;
        }
        if (refreshMs === null) return;
        await sleep(Math.min(refreshMs, maxDelayMs), signal);
        await untilVisible(signal);
      }
    })();
    return () => controller.abort();
  }, [identity, reloads, refreshMs]);
  const { data, loadedAt, error }: State = state.identity === identity ? state : {};
  const reload = () => setReloads((count) => count + 1);
  const refreshError = data === undefined ? undefined : error;
  useOutdated({ error: hasOwnNotice ? undefined : refreshError, loadedAt: loadedAt!, reload });
  return { data, error: data === undefined ? error : undefined, refreshError, reload };
}

/** Like `useResource`, for a result that only its inputs can change, such as a parsed file. */
export function useOnce<Data>(
  load: (signal: AbortSignal) => Promise<Data>,
  inputs: readonly unknown[],
): Resource<Data> {
  return useResource(load, inputs, { refreshMs: null });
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
