import { useEffect, useMemo, useState } from "preact/hooks";
import { sleep } from "../../../api/client.ts";

import type { Entry } from "../../../api/types.ts";
import type { Query } from "../../../text/bytes.ts";
import { scan } from "./store.ts";

/**
 * Delays a scan, so that moving through the tree with the arrow keys does not start a scan for
 * every prefix.
 */
const START_DELAY_MS = 150;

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
  const run = useMemo(
    () => ({
      result: options.create(),
      scanned: 0,
      total: 0,
      state: "running" as Scan<Result>["state"],
      error: undefined as unknown,
      limit: options.maxKeys,
      from: "",
    }),
    inputs,
  );
  const update = (fields: Partial<typeof run>) => {
    Object.assign(run, fields);
    render({});
  };
  const read = async (signal: AbortSignal) => {
    await sleep(START_DELAY_MS, signal);
    const skipped = run.scanned;
    for await (const page of scan({ ...options.query, from: run.from, count: true }, signal)) {
      const isFull = options.add(run.result, page.entries);
      update({ scanned: run.scanned + page.entries.length, total: skipped + page.count! });
      if (page.cursor === null) break;
      run.from = `${page.entries.at(-1)!.key}\0`;
      if (isFull || run.scanned >= run.limit) return update({ state: "paused" });
    }
    update({ state: "done" });
  };
  useEffect(() => {
    if (run.state !== "running") return;
    const controller = new AbortController();
    read(controller.signal).catch((error: unknown) => {
      if (!controller.signal.aborted) update({ state: "paused", error });
    });
    return () => controller.abort();
  }, [run, run.state]);
  return {
    ...run,
    pause: () => update({ state: "paused" }),
    resume: (keys) => update({ state: "running", error: undefined, limit: run.scanned + keys }),
  };
}
