/** `kvorum access export` */

import { defineRun } from "@kvorum/feature-kit/command";
import { YAML_END, YAML_START } from "@kvorum/key-formats/export-file";
import { stringify } from "yaml";
import { accessFileOf } from "../format-file.ts";
import { readAccess, readListingPrefix } from "./read-cluster.ts";

export const run = defineRun(
  async (session) => {
    const etcd = await session.etcd();
    const file = accessFileOf(await readAccess(etcd.client), await readListingPrefix(etcd));
    if (session.format === "json") session.print(file, []);
    else session.terminal.writeOut(YAML_START + stringify(file, { lineWidth: 0 }) + YAML_END);
  },
  { promptsOnStderr: true },
);
