/**
 * Entry point of `kvorum test-server`, which runs in-memory members for tests written in any
 * language.
 */

import { exitProcess, failOnEarlyDrain } from "@kvorum/base/exit-process";
import { runTestServer } from "./command.ts";

failOnEarlyDrain("kvorum test-server");

void runTestServer(process.argv.slice(2), {
  write: (text) => void process.stdout.write(text),
  writeError: (text) => void process.stderr.write(text),
  ended: new Promise((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => resolve());
  }),
  stdinClosed: () =>
    new Promise((resolve) => {
      process.stdin.once("end", () => resolve());
      process.stdin.once("error", () => resolve());
      process.stdin.resume();
    }),
}).then(exitProcess);
