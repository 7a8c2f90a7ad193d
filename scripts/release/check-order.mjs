// Decides which release checks run at the same time.

/**
 * Runs the named checks one at a time, except that the `background` checks run alongside the
 * `untimed` ones. Both kinds come last, so every other check has the host to itself.
 * @param steps.prepare - called for a background check while nothing else runs.
 * @param steps.run - resolves when a check has finished, whatever its result.
 */
export async function runInOrder(checks, names, { prepare, run }) {
  const inLane = (lane) => [...new Set(names)].filter((name) => checks[name].lane === lane);
  const runLane = async (lane) => {
    for (const name of inLane(lane)) await run(name);
  };
  await runLane(undefined);
  for (const name of inLane("background")) await prepare(name);
  await Promise.all([runLane("background"), runLane("untimed")]);
}
