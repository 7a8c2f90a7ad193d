// The archive for hosts without npm. Like etcd's, it is one directory with the commands at the top.

import { readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { gzip, writeTar } from "./tar.mjs";

/** @param installation - the directory to pack, which has the name that it gets in the archive */
export function packArchive({ installation, folder, work }) {
  const name = basename(installation);
  // The first of several hard links holds the data, and only that one can be extracted alone.
  const first = "etcdctl";
  const others = readdirSync(installation).filter((entry) => entry !== first);
  const entries = [first, ...others.sort()].map((entry) => `${name}/${entry}`);
  const tar = writeTar(join(work, `${name}.tar`), dirname(installation), entries);
  return gzip(tar, join(folder, `${name}.tar.gz`));
}
