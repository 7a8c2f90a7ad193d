// A 20-second job reports its progress. If its process dies, the report is deleted.
//
//   terminal 1:  node examples/progress-reports/main.mjs work backup
//   terminal 2:  node examples/progress-reports/main.mjs look backup

import { setTimeout as sleep } from "node:timers/promises";
import { LiveValue } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command, job], print, signal }) {
  const key = `progress/${job}`;
  if (command === "work") {
    const lease = await etcd.lease(10);
    for (let percent = 0; percent < 100 && !signal.aborted; percent += 5) {
      await etcd.put(key, `${percent} %`, { lease });
      print(`${percent} %`);
      await sleep(1000);
    }
    await lease.release();
    return;
  }
  const progress = await LiveValue.open(etcd, key, { signal });
  if (progress.current !== null) {
    print(progress.current);
    for await (const value of progress.changes({ signal })) {
      if (value === null) break;
      print(value);
    }
  }
  if (!signal.aborted) print(`${job} is not running`);
}

run(import.meta, main);
