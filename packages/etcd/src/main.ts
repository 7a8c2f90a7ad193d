/**
 * The etcd command: `etcd NAME ...` runs a subcommand, anything else a server that its flags and
 * the environment describe.
 */

import { sizeHeap } from "./process/heap-size.ts";
import { standardStreams } from "./process/standard-streams.ts";
import { serve } from "./serve.ts";
import { subcommandOf } from "./subcommands.ts";

// First, because it may execute this program again with the same environment and umask.
sizeHeap();

// Whatever this process creates is for its own user alone, but for log files: others collect those.
const callersMask = process.umask(0o077);

// Set by bin/etcd where SIGHUP was ignored when it began, as under nohup.
if (process.env["KVORUM_NOHUP"] !== undefined) {
  delete process.env["KVORUM_NOHUP"];
  process.on("SIGHUP", () => {});
}

const args = process.argv.slice(2);
const subcommand = subcommandOf(args);
if (subcommand === null) serve(args, { logFileMode: 0o666 & ~callersMask });
else {
  // Not awaited: a bundle of this module cannot.
  void subcommand.run(args.slice(1), standardStreams).then((exitCode) => {
    process.exitCode = exitCode;
  });
}
