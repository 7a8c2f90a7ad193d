/** `kvorum queue retry` */

import { CommandError, ExitCode } from "@kvorum/command-kit";
import { defineRun } from "@kvorum/feature-kit/command";
import { openQueue } from "./open-queue.ts";

export const run = defineRun(async (session) => {
  const [name, id] = session.args as [string, string];
  const applied = session.flags.bool("apply");
  const queue = await openQueue(session);
  if (!(await (applied ? queue.retryDeadLetter(id) : queue.hasDeadLetter(id))))
    throw new CommandError(ExitCode.Error, `the queue ${name} has no dead letter ${id}`);
  const lines = applied
    ? [`Moved ${id} back into the queue ${name}.`]
    : [
        `Plan: move ${id} back into the queue ${name}.`,
        "Nothing was changed. To retry it, add --apply.",
      ];
  session.print({ queue: name, id, applied }, lines);
});
