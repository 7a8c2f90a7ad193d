// One process notifies all waiting processes that something is ready.
//
//   terminal 1:  node examples/notices/main.mjs wait
//   terminal 2:  node examples/notices/main.mjs tell "the index is built"

import { Notice } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command, text], print, signal }) {
  const notice = new Notice(etcd, "notices/index");
  if (command === "tell") await notice.give(text);
  else print(await notice.next({ signal }));
}

run(import.meta, main);
