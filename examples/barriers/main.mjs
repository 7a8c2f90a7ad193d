// A barrier blocks processes until its holder lifts it (Ctrl-C). A rendezvous waits for two processes.
//
//   terminal 1:  node examples/barriers/main.mjs hold
//   terminal 2:  node examples/barriers/main.mjs wait
//   terminal 3:  node examples/barriers/main.mjs together 2
//   terminal 4:  node examples/barriers/main.mjs together 2

import { once } from "node:events";
import { Barrier, Rendezvous } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command, count], print, signal }) {
  const barrier = new Barrier(etcd, "barriers/migration");
  switch (command) {
    case "hold": {
      const held = await barrier.hold({ signal });
      print("the barrier is closed; Ctrl-C lifts it");
      if (!signal.aborted) await once(signal, "abort");
      await held.release();
      break;
    }
    case "wait":
      print("waiting");
      await barrier.wait({ signal });
      print("the barrier is open");
      break;
    case "together": {
      const meeting = new Rendezvous(etcd, "barriers/start", { count: Number(count) });
      const here = await meeting.enter({ signal });
      print("all are here");
      await here.leave({ signal });
      print("all have left");
      break;
    }
  }
}

run(import.meta, main);
