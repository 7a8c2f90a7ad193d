// A small lookup table that is read from a local copy, without a request per lookup.
//
//   terminal 1:  node examples/cached-table/main.mjs set DE Germany
//   terminal 1:  node examples/cached-table/main.mjs look DE FR

import { LiveMap } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command, ...rest], print }) {
  const countries = etcd.namespace("countries/");
  if (command === "set") {
    await countries.put(rest[0], rest[1]);
    return;
  }
  const table = await LiveMap.open(countries, {});
  for (const code of rest) print(code, table.get(code)?.value ?? "unknown");
  table.close();
}

run(import.meta, main);
