/** `kvorum queue show` */

import { badArguments } from "@kvorum/command-kit";
import { defineRun } from "@kvorum/feature-kit/command";
import { openQueue } from "./open-queue.ts";

export const run = defineRun(async (session) => {
  const limit = session.flags.counter("limit");
  if (limit < 0) throw badArguments("--limit must not be negative");
  const queue = await openQueue(session);
  const counts = await queue.counts();
  const letters = await queue.deadLetters({ limit });
  const deadLetters = letters.map(({ id, attempts, lastError }) => ({ id, attempts, lastError }));
  const { waiting, inProgress, delayed, dead } = counts;
  const rows = deadLetters.map(({ id, attempts, lastError }) => [id, attempts, lastError ?? ""]);
  session.print({ ...counts, deadLetters }, [
    {
      header: ["waiting", "in progress", "delayed", "dead"],
      rows: [[waiting, inProgress, delayed, dead]],
    },
    ...(rows.length === 0 ? [] : ["", { header: ["dead letter", "attempts", "last error"], rows }]),
    ...(dead > rows.length ? [`${dead - rows.length} more; --limit=0 lists all`] : []),
  ]);
  if (waiting + inProgress + delayed + dead === 0)
    session.note(
      `There are no items under ${session.args[0]}/. The queue is empty, or has another name.`,
    );
});
