// Divides the time among the searches, and tracks their results.

/**
 * Replays the known failures, and then runs new seeds until `durationMs` has passed.
 * @param options.known - the batches that failed earlier, as `{ name, seeds }`. Those of a search with
 *   `isClearedByHand` remain failures.
 * @param options.run - runs a batch, and resolves with `passed`, `failed` or `skipped`.
 * @param options.save - receives all unresolved failures whenever they change.
 */
export async function explore({ searches, known, durationMs, jobs, nowMs, randomSeed, run, save }) {
  const failures = new Set(known);
  const totals = searches.map((search) => ({ search, passedCount: 0, spentMs: 0, state: "idle" }));
  for (const batch of known) {
    const search = searches.find(({ name }) => name === batch.name);
    if (search === undefined || search.isClearedByHand) continue;
    if ((await run(search, batch.seeds)) !== "passed") continue;
    failures.delete(batch);
    save([...failures]);
  }

  const deadlineMs = nowMs() + durationMs;
  const usedShare = ({ spentMs, search }) => spentMs / search.weight;
  async function work() {
    while (nowMs() < deadlineMs) {
      const idle = totals.filter(({ state }) => state === "idle");
      const [total] = idle.sort((a, b) => usedShare(a) - usedShare(b));
      if (total === undefined) return;
      const { name, seedsCount } = total.search;
      const first = randomSeed();
      const seeds = `${first}-${first + seedsCount - 1}`;
      const startMs = nowMs();
      total.state = "running";
      const outcome = await run(total.search, seeds);
      total.spentMs += nowMs() - startMs;
      total.state = outcome === "skipped" ? outcome : "idle";
      if (outcome === "passed") total.passedCount += seedsCount;
      if (outcome === "failed") save([...failures.add({ name, seeds })]);
    }
  }
  await Promise.all(Array.from({ length: jobs }, work));
  return { totals, failures: [...failures] };
}
