/** The entry point of the archiver and of its job processes. See child-process.ts. */

import { randomInt } from "node:crypto";
import { OfflineStore } from "@kvorum/archive";
import { failOnEarlyDrain } from "@kvorum/base/exit-process";
import { referencedTimers, systemClock } from "@kvorum/base/system";
import { NodeFileSystem } from "@kvorum/storage";
import { openArchiver } from "./archiver.ts";
import { startProcess } from "./child-process.ts";
import type { ArchiverEnvironment } from "./environment.ts";
import { openJobs } from "./jobs.ts";
import { openArchive } from "./open-archive.ts";
import type { JobCalls, MemberCalls } from "./protocol.ts";
import { type Channel, connect } from "./rpc.ts";
import { openSpooled, spool } from "./spool.ts";

// A terminal or a service manager signals the whole process group. Ignore these signals, because
// the member still needs the archiver to archive its last entries. SIGUSR1 is ignored because it
// would open the inspector.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGUSR1"]) process.on(signal, () => {});
// Unlike `process.exit`, SIGKILL does not wait for I/O on a hung mount. Interrupted writes need no
// cleanup.
process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
process.umask(0o077);
failOnEarlyDrain("backup process");

const shared = { clock: systemClock, timers: referencedTimers, openArchive };
const environment: ArchiverEnvironment = {
  ...shared,
  random: { below: (bound) => randomInt(bound) },
  fileSystem: new NodeFileSystem(),
  spool,
  async runJob(priority, call) {
    const child = startProcess<JobCalls>("job", {}, priority);
    try {
      return await call(child.calls);
    } finally {
      child.kill();
      await child.exited;
    }
  },
};

const channel = process as Channel;
const never = new Promise<Error>(() => {});
if (process.argv.at(-1) === "job") {
  connect(channel, openJobs({ ...shared, load: OfflineStore.load, openSpooled }), never);
} else {
  const handlers = {};
  const member = connect<MemberCalls>(channel, handlers, never);
  Object.assign(handlers, openArchiver(environment, member));
}
