// Builds the release archive for hosts without npm. Like etcd's archive, it contains one directory
// with the commands at the top level.

import { readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { gzip, writeTar } from "./tar.mjs";

/** @param installation - the directory to pack. It keeps its name in the archive. */
export function packArchive({ installation, folder, work }) {
  const name = basename(installation);
  // In a tar file, only the first of several hard links holds the data, and only that entry can be
  // extracted on its own. Put etcdctl first.
  const first = "etcdctl";
  const others = readdirSync(installation).filter((entry) => entry !== first);
  const entries = [first, ...others.sort()].map((entry) => `${name}/${entry}`);
  const tar = writeTar(join(work, `${name}.tar`), dirname(installation), entries);
  return gzip(tar, join(folder, `${name}.tar.gz`));
}
