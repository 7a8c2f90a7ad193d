/**
 * The etcd command. `etcd NAME ...` runs a subcommand; anything else starts a server configured by
 * flags and environment variables.
 */

import { failOnEarlyDrain } from "@kvorum/base/exit-process";
import { sizeHeap } from "./process/heap-size.ts";
import { setProcessName } from "./process/process-name.ts";
import { standardStreams } from "./process/standard-streams.ts";
import { sizeThreadPool } from "./process/thread-pool.ts";
import { serve } from "./serve.ts";
import { subcommandOf } from "./subcommands.ts";

// Must run first, because it may re-execute this program with the same environment and umask.
sizeHeap();
sizeThreadPool();
setProcessName("etcd");
failOnEarlyDrain("etcd");

// Make files private to this user. Log files are the exception, because log collectors run as other
// users.
const callersMask = process.umask(0o077);

// Set by bin/etcd if SIGHUP was ignored at startup, as under nohup.
if (process.env["KVORUM_NOHUP"] !== undefined) {
  delete process.env["KVORUM_NOHUP"];
  process.on("SIGHUP", () => {});
}

const args = process.argv.slice(2);
const subcommand = subcommandOf(args);
if (subcommand === null) serve(args, { logFileMode: 0o666 & ~callersMask });
else {
  // Not awaited, because the bundle cannot use top-level await.
  void subcommand.run(args.slice(1), standardStreams).then((exitCode) => {
    process.exitCode = exitCode;
  });
}
