/** Entry point of the etcdutl executable. */

import {
  exitProcess,
  failOnEarlyDrain,
  ProcessTerminal,
  processArguments,
} from "@kvorum/command-kit";
import { run } from "./run.ts";

failOnEarlyDrain("etcdutl");

// Output files contain member data, so restrict them to this user, like the member's own files.
process.umask(0o077);

// Output is written synchronously, so exiting without draining the event loop loses nothing. There
// is no top-level await because the bundle does not support it.
void run(processArguments(), new ProcessTerminal()).then(exitProcess);
