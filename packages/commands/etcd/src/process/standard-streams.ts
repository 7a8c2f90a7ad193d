/** Text output to stdout and stderr. A broken pipe exits the process silently, as SIGPIPE would. */

import { exitProcess } from "@kvorum/base/exit-process";
import type { SubcommandStreams } from "../subcommand.ts";

const SIGPIPE_EXIT_CODE = 141;

const guarded = new WeakSet<NodeJS.WriteStream>();

function write(stream: NodeJS.WriteStream, text: string): void {
  if (!guarded.has(stream)) {
    guarded.add(stream);
    stream.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EPIPE") exitProcess(SIGPIPE_EXIT_CODE);
      throw error;
    });
  }
  stream.write(text);
}

// Node.js opens each stream lazily, on first access.
export const standardStreams: SubcommandStreams = {
  stdout: { write: (text) => write(process.stdout, text) },
  stderr: { write: (text) => write(process.stderr, text) },
};
