import { dirname } from "node:path";
import { REVISION_TIMES, type RevisionTimes } from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server/extension";
import { TIMES_CALL } from "../times-call.ts";
import { lookUpTimes } from "./lookups.ts";
import { Recorder } from "./recorder.ts";
import { TableFiles } from "./table-files.ts";

export function start(host: ExtensionHost): void {
  let started: Recorder | undefined;
  const recorder = (): Recorder => (started ??= createRecorder(host));
  const times: RevisionTimes = {
    timeOf: (revision) => (host.failure === null ? recorder().timeOf(revision) : null),
    revisionsAt: (timeMs) =>
      host.failure === null
        ? recorder().revisionsAt(timeMs)
        : { oldest: null, newest: host.replica.revision },
  };
  host.run("record times", async () => void recorder());
  host.onStop(() => started?.stop());
  host.provide(REVISION_TIMES, times);
  host.serveAdminCall(TIMES_CALL, (request) => lookUpTimes(times, request, host.clock.wallMs()));
}

function createRecorder({ replica, log, clock, timers, reportFailure }: ExtensionHost): Recorder {
  const { fileSystem, clusterId, id: memberId } = replica;
  const directory = dirname(replica.directories.snap);
  const files = new TableFiles({ fileSystem, directory, clusterId, memberId, log });
  return new Recorder({ replica, files, clock, timers, reportFailure });
}
