// Publishes a message to all subscribers of a topic.
//
//   terminal 1:  node examples/publish-subscribe/main.mjs listen news
//   terminal 2:  node examples/publish-subscribe/main.mjs say news hello

import { Topic } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command, name, message], print, signal }) {
  const topic = new Topic(etcd, `topics/${name}`);
  if (command === "say") await topic.publish(message);
  else for await (const { message } of topic.subscribe({ signal })) print(message);
}

run(import.meta, main);
