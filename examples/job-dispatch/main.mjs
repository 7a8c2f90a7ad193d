// A console sends a job to a host and prints the result.
//
//   terminal 1:  node examples/job-dispatch/main.mjs host web-1
//   terminal 2:  node examples/job-dispatch/main.mjs send web-1 "restart nginx"

import { Queue } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command, host, job], print, signal }) {
  const jobs = new Queue(etcd, `jobs/${host}`);
  if (command === "send") {
    const { revision } = await etcd.put(`results/${host}`, "sent");
    await jobs.push(job);
    for await (const change of etcd.watch(`results/${host}`, { from: revision + 1, signal })) {
      print(change.value);
      return;
    }
  }
  for await (const item of jobs.take({ signal })) {
    print(`doing ${item.value}`);
    await etcd.put(`results/${host}`, `${item.value}: done`);
    await item.ack();
  }
}

run(import.meta, main);
