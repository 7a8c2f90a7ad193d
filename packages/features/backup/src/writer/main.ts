/** The entry point of the archiver and of its job processes. See child-process.ts. */

import { openArchiver } from "./archiver.ts";
import { jobs } from "./jobs.ts";
import type { MemberCalls } from "./protocol.ts";
import { type Channel, connect } from "./rpc.ts";

// A terminal or a service manager signals the whole process group. Ignore these signals, because
// the member still needs the archiver to archive its last entries. SIGUSR1 is ignored because it
// would open the inspector.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGUSR1"]) process.on(signal, () => {});
// Unlike `process.exit`, SIGKILL does not wait for I/O on a hung mount. Interrupted writes need no
// cleanup.
process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
process.umask(0o077);

const channel = process as Channel;
const never = new Promise<Error>(() => {});
if (process.argv.at(-1) === "job") {
  connect(channel, jobs, never);
} else {
  const handlers = {};
  Object.assign(handlers, openArchiver(connect<MemberCalls>(channel, handlers, never)));
}
