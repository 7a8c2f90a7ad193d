// Configuration that is stored once and followed by many processes.
//
//   terminal 1:  node examples/shared-configuration/main.mjs follow
//   terminal 2:  node examples/shared-configuration/main.mjs set '{"level":"debug"}'

import { LiveValue } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command, text], print, signal }) {
  const settings = etcd.json();
  if (command === "set") {
    await settings.put("config/app", JSON.parse(text));
    return;
  }
  const config = await LiveValue.open(settings, "config/app", { signal });
  print("level", config.current?.level ?? "info");
  for await (const value of config.changes({ signal })) print("level", value?.level ?? "info");
}

run(import.meta, main);
