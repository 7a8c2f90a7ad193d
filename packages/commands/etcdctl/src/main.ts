/** The etcdctl entry point. */

import {
  exitProcess,
  failOnEarlyDrain,
  ProcessTerminal,
  processArguments,
} from "@kvorum/command-kit";
import { run } from "./run.ts";

failOnEarlyDrain("etcdctl");

// Output is written synchronously, so exiting without draining the event loop loses nothing. The
// promise is not awaited because the bundle cannot use top-level await.
void run(processArguments(), new ProcessTerminal()).then(exitProcess);
