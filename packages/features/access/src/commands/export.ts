/** `kvorum access export` */

import { defineRun } from "@kvorum/feature-kit/command";
import { stringify } from "yaml";
import { accessFileOf } from "../format-file.ts";
import { readAccess, readListingPrefix } from "./read-cluster.ts";

export const run = defineRun(
  async (session) => {
    const etcd = await session.etcd();
    const file = accessFileOf(await readAccess(etcd.client), await readListingPrefix(etcd));
    if (session.format === "json") session.print(file, []);
    else session.terminal.writeOut(stringify(file, { lineWidth: 0 }));
  },
  { promptsOnStderr: true },
);
