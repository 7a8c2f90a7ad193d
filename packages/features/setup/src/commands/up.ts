/** `kvorum up` */

import { join } from "node:path";
import { badArguments, CommandError, count, ExitCode } from "@kvorum/command-kit";
import { defineRun, type Session } from "@kvorum/feature-kit/command";
import { pause } from "@kvorum/transport";
import { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { clientUrl, type Member } from "../cluster/inventory.ts";
import { ADMIN_FOLDER } from "../cluster/layout.ts";
import { LocalMember, readyStatus } from "./local-member.ts";
import { sh } from "./steps.ts";
import { connection } from "./windows-steps.ts";

const POLL_MS = 100;
const IS_WINDOWS = process.platform === "win32";

export const run = defineRun(
  async (session) => {
    const [path = "cluster"] = session.args;
    const { isLocal, members } = new ClusterDirectory(path).inventory;
    if (!isLocal)
      throw badArguments(
        `${path} was not written by kvorum init --local, so its members belong on other hosts`,
      );
    for (const member of members) {
      if ((await readyStatus(member)) !== null)
        throw new CommandError(
          ExitCode.Error,
          `${member.name} is already running, or another program uses its ports`,
        );
    }
    const running: LocalMember[] = [];
    try {
      for (const member of members) running.push(new LocalMember(path, member));
      await supervise(session, path, running);
    } finally {
      // On Windows, the console sends Ctrl-C to the members too, and a signal would terminate them.
      if (!IS_WINDOWS || !session.signal.aborted) for (const one of running) one.stop();
      await Promise.all(running.map(({ exited }) => exited));
    }
  },
  { handlesInterrupt: true, handlesHangupAndQuit: true },
);

/** Returns after a signal. Once the cluster is ready, it keeps running for as long as any member does. */
async function supervise(
  session: Session,
  path: string,
  running: readonly LocalMember[],
): Promise<void> {
  const { signal } = session;
  const members = running.map(({ member }) => member);
  const exits: string[] = [];
  for (const { exited } of running) void exited.then((exit) => exits.push(exit));
  session.progress.show(`Starting ${count(members.length, "member")}`);
  let isReady = false;
  let exitedCount = 0;
  while (!signal.aborted) {
    for (const exit of exits.splice(0)) {
      if (!isReady || ++exitedCount === running.length)
        throw new CommandError(ExitCode.Error, exit);
      session.note(exit);
    }
    if (
      !isReady &&
      (await Promise.all(members.map(readyStatus))).every((status) => status === 200)
    ) {
      isReady = true;
      printReady(session, path, members);
    }
    await pause(POLL_MS, signal);
  }
}

function printReady(session: Session, path: string, members: readonly Member[]): void {
  const endpoints = members.map(clientUrl);
  const admin = (name: string) => join(path, ADMIN_FOLDER, name);
  const consoleUrl = `${endpoints[0]}/console/`;
  session.print({ ready: true, endpoints, console: consoleUrl }, [
    `The cluster is ready, with ${count(members.length, "member")}. Press Ctrl-C to stop it.`,
    `Console: ${consoleUrl} (import ${admin("root.p12")} into your browser first)`,
    `Logs:    ${join(path, "NAME", "etcd.log")}`,
    `Try:     ${IS_WINDOWS ? `kvorum status ${connection(path, members)}` : sh`. ${admin("env")} && kvorum status`}`,
  ]);
}
