/** The entry point of the subcommands of `kvorum`. */

import {
  exitProcess,
  failOnEarlyDrain,
  ProcessTerminal,
  processArguments,
} from "@kvorum/command-kit";
import { run } from "./run.ts";

failOnEarlyDrain("kvorum");

// Output is written synchronously, so exiting loses nothing. A bundle cannot use top-level await.
void run(processArguments(), new ProcessTerminal()).then(exitProcess);
