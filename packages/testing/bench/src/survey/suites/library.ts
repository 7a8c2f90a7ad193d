/** The library compared with npm's `etcd3`, each with a Kvorum member. Only the client's CPU time counts. */

import { fork } from "node:child_process";
import { once } from "node:events";
import { dirname } from "node:path";
import { kvorumServer } from "@kvorum/testkit";
import { libraryCases, STORED_KEYS } from "../library-cases.ts";
import type { Suite } from "../suite.ts";

export const librarySuite: Suite = {
  name: "library",
  async start(side) {
    const { grpc, member } = await side.start([], { command: kvorumServer()! });
    const root = side.isKvorum ? [dirname(dirname(side.program("kvorum")))] : [];
    const child = fork(new URL("../library-process.ts", import.meta.url), [
      member.endpoint,
      ...root,
    ]);
    side.site.onDispose(async () => void child.kill("SIGKILL"));
    const exit = once(child, "exit").then(() => "exited");
    const response = async (): Promise<void> => {
      if ((await Promise.race([once(child, "message"), exit])) === "exited")
        throw new Error("the client exited");
    };
    await response();
    side.measuredPid = child.pid!;
    return async (t) => {
      const prefix = `${t.label}/`;
      const first = (await grpc.revision()) + 1;
      await t.prepare(() => grpc.fill(prefix, t.size(STORED_KEYS)));
      for (const [name, { usualSize, peer }] of Object.entries(libraryCases)) {
        const size = t.size(usualSize);
        await t.time(`library: ${name}`, { size, isOursOnly: peer === undefined }, () => {
          child.send({ name, input: { size, prefix, first } });
          return response();
        });
      }
    };
  },
};
