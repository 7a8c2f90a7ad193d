/** Runs the archiver and its jobs as simulated processes. */

import { EventEmitter } from "node:events";
import {
  Archive,
  BackupError,
  type Destination,
  openSource,
  UnreadableError,
} from "@kvorum/archive";
import type { FaultyObjectStore, SimulatedProcess } from "@kvorum/testkit/faults";
import { openArchiver } from "../../writer/archiver.ts";
import type { BackupProcess } from "../../writer/child-process.ts";
import { openJobs } from "../../writer/jobs.ts";
import type { ArchiverCalls, JobCalls, MemberCalls } from "../../writer/protocol.ts";
import { type Channel, connect, type Remote } from "../../writer/rpc.ts";
import { digestOfModel, loadModel } from "./model-state.ts";

/** Connects `parent` to a new child process through the production RPC code. */
function fork<Calls, ParentCalls>(
  parent: SimulatedProcess,
  name: string,
  parentHandlers: object,
  open: (child: SimulatedProcess, parent: Remote<ParentCalls>) => object,
): BackupProcess<Calls> {
  const child = parent.spawn(name);
  const [up, down] = [new EventEmitter(), new EventEmitter()];
  const channel = (incoming: EventEmitter, outgoing: EventEmitter): Channel =>
    Object.assign(incoming, {
      send: (message: unknown) =>
        queueMicrotask(() => child.isAlive && outgoing.emit("message", message)),
    });
  const exited = new Promise<Error>((resolve) =>
    child.onExit(() =>
      parent.timers.soon(() => resolve(new BackupError("the backup process exited"))),
    ),
  );
  const handlers = {};
  const remote = connect<ParentCalls>(channel(down, up), handlers, new Promise(() => {}));
  Object.assign(handlers, open(child, remote));
  const calls = connect<Calls>(channel(up, down), parentHandlers, exited);
  return { calls, exited, kill: () => child.kill() };
}

export function startArchiver(
  member: SimulatedProcess,
  { store, unreadable }: { store: FaultyObjectStore; unreadable: ReadonlySet<string> },
  handlers: MemberCalls,
): BackupProcess<ArchiverCalls> {
  const { random } = member.world;
  const sharedOf = (process: SimulatedProcess) => ({
    clock: process.clock,
    timers: process.timers,
    async openArchive() {
      const client = store.connect(process);
      const create: Destination["create"] = (name, source) =>
        client.create(name, openSource(source));
      const read: Destination["read"] = async (name, offset, length) => {
        const bytes = await client.read(name, offset, length);
        if (bytes !== null && unreadable.has(name)) throw new UnreadableError(name, "403");
        return bytes;
      };
      return new Archive({ ...client, create, read, url: "sim:", close() {} });
    },
  });
  let spooled = "";
  const openJob = (job: SimulatedProcess) =>
    openJobs({
      ...sharedOf(job),
      load: loadModel,
      // Concurrent reads would change what the pinned seeds do. `Reader` covers the prefetching.
      prefetchCount: 1,
      async openSpooled() {
        const state = JSON.parse(spooled);
        return {
          contents: { state: digestOfModel(state), keysCount: 0, databaseBytes: 0 },
          // Like encryption, the nonce makes each upload of the same state different.
          async *pack() {
            yield Buffer.from(JSON.stringify({ ...state, nonce: 1e6 + random.below(1e6) }));
          },
        };
      },
    });
  return fork<ArchiverCalls, MemberCalls>(member, "archiver", handlers, (archiver, calls) =>
    openArchiver(
      {
        ...sharedOf(archiver),
        random,
        fileSystem: archiver.fileSystem,
        async spool() {
          const { position, sizeBytes } = await calls.openSnapshot();
          spooled = Buffer.from(await calls.readSnapshot(sizeBytes)).toString();
          await calls.closeSnapshot();
          return { position, paths: { db: "", v2: "" } };
        },
        async runJob(_priority, call) {
          await archiver.sleep(random.below(300));
          const job = fork<JobCalls, object>(archiver, "job", {}, openJob);
          try {
            return await call(job.calls);
          } finally {
            job.kill();
          }
        },
      },
      calls,
    ),
  );
}
