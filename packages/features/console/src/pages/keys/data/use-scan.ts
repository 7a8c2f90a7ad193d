import { useEffect, useMemo, useState } from "preact/hooks";
import { sleep } from "../../../api/client.ts";
import { useOutdated } from "../../../api/hooks.ts";
import type { Entry } from "../../../api/types.ts";
import type { Query } from "../../../text/bytes.ts";
import { POLL_INTERVAL_MS } from "./limits.ts";
import { list, scan } from "./store.ts";

/**
 * Delays a scan, so that moving through the tree with the arrow keys does not start a scan for
 * every prefix.
 */
const START_DELAY_MS = 150;
/** The delay before a repeated scan, as a multiple of the duration of the previous one. */
const REFRESH_DELAY_FACTOR = 10;

export interface Scan<Result> {
  readonly result: Result;
  readonly scanned: number;
  readonly total: number;
  readonly state: "running" | "paused" | "done";
  readonly error: unknown;
  pause(): void;
  /** Continues for up to `keys` more keys. */
  resume(keys: number): void;
}

export interface ScanOptions<Result> {
  readonly query: Query;
  /** The scan pauses after this many keys. */
  readonly maxKeys: number;
  /** When this changes, the scan is repeated in the background, and then replaces the result. */
  readonly version?: unknown;
  create(): Result;
  /** Adds a page to the result. Returns true to pause. */
  add(result: Result, entries: readonly Entry[]): boolean;
}

/** Reads a range one page at a time. It restarts when `inputs` change, and stops on unmount. */
export function useScan<Result>(
  options: ScanOptions<Result>,
  inputs: readonly unknown[],
): Scan<Result> {
  const [, render] = useState({});
  const start = (limit: number) => ({
    result: options.create(),
    scanned: 0,
    total: 0,
    state: "running" as Scan<Result>["state"],
    error: undefined as unknown,
    refreshError: undefined as unknown,
    loadedAt: Date.now(),
    retries: 0,
    limit,
    /** A repeated scan covers at least the keys of the previous one. */
    minKeys: 0,
    from: "",
    version: options.version,
    durationMs: 0,
  });
  const run = useMemo(() => start(options.maxKeys), inputs);
  const update = (fields: Partial<typeof run>) => {
    Object.assign(run, fields);
    render({});
  };
  const read = async (target: typeof run, signal: AbortSignal, onPage = () => {}) => {
    const skipped = target.scanned;
    const query = { ...options.query, from: target.from, count: true };
    let startedAt = performance.now();
    for await (const page of scan(query, (next) => list(next, signal))) {
      const isFull = options.add(target.result, page.entries);
      target.scanned += page.entries.length;
      target.total = skipped + page.count!;
      target.durationMs += performance.now() - startedAt;
      startedAt = performance.now();
      if (page.cursor === null) target.state = "done";
      else {
        target.from = `${page.entries.at(-1)!.key}\0`;
        const mayPause = isFull && target.scanned >= target.minKeys;
        if (mayPause || target.scanned >= target.limit) target.state = "paused";
      }
      onPage();
      if (target.state !== "running") return;
    }
  };
  const refresh = async (signal: AbortSignal) => {
    let delayMs = REFRESH_DELAY_FACTOR * run.durationMs;
    for (; ; delayMs = Math.max(delayMs, POLL_INTERVAL_MS)) {
      await sleep(delayMs, signal);
      const next = start(Math.max(options.maxKeys, run.state === "done" ? run.limit : run.scanned));
      next.minKeys = run.scanned;
      try {
        await read(next, signal);
        return update(next);
      } catch (error) {
        if (signal.aborted) return;
        update({ refreshError: error });
      }
    }
  };
  const isOutdated = run.state !== "running" && run.version !== options.version;
  useEffect(() => {
    if (!isOutdated) return;
    const controller = new AbortController();
    void refresh(controller.signal);
    return () => controller.abort();
  }, [run, run.version, run.retries, isOutdated]);
  const reload = () => update({ retries: run.retries + 1 });
  useOutdated({ error: run.refreshError, loadedAt: run.loadedAt, reload });
  useEffect(() => {
    if (run.state !== "running") return;
    const controller = new AbortController();
    const { signal } = controller;
    sleep(START_DELAY_MS, signal)
      .then(() => read(run, signal, () => render({})))
      .catch((error: unknown) => signal.aborted || update({ state: "paused", error }));
    return () => controller.abort();
  }, [run, run.state]);
  return {
    ...run,
    pause: () => update({ state: "paused" }),
    resume: (keys) => update({ state: "running", error: undefined, limit: run.scanned + keys }),
  };
}
