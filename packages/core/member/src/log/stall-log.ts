/** Logs the start and the end of each WAL stall, which clients may not notice. */

import type { Logger } from "@kvorum/telemetry";
import { isStalledSync } from "../disk/disk-stalls.ts";
import { goDuration } from "./apply-timing.ts";

export class StallLog {
  readonly #logger: Pick<Logger, "info" | "warn">;
  #isStalled = false;

  constructor(logger: Pick<Logger, "info" | "warn">) {
    this.#logger = logger;
  }

  tick(syncAgeMs: number): void {
    if (this.#isStalled || !isStalledSync(syncAgeMs)) return;
    this.#isStalled = true;
    this.#logger.warn("disk is stalled; this member does not count toward the quorum", {
      "sync-age": goDuration(syncAgeMs),
    });
  }

  synced(durationMs: number): void {
    if (!this.#isStalled) return;
    this.#isStalled = false;
    this.#logger.info("disk is no longer stalled", { took: goDuration(durationMs) });
  }
}
