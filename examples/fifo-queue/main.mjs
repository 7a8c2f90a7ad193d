// A work queue: items are processed in order, each by one worker.
//
//   terminal 1:  node examples/fifo-queue/main.mjs work
//   terminal 2:  node examples/fifo-queue/main.mjs push one two three

import { Queue } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command, ...items], print, signal }) {
  const queue = new Queue(etcd, "queues/mail");
  if (command === "push") {
    for (const item of items) await queue.push(item);
    return;
  }
  for await (const item of queue.take({ signal })) {
    print(item.value);
    await item.ack();
  }
}

run(import.meta, main);
