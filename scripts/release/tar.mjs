// Reproducible archives: their bytes depend only on names, modes and contents. Requires GNU tar.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { output } from "../setup.mjs";
import { root } from "../workspaces.mjs";

/** The Unix time of every file in a release: SOURCE_DATE_EPOCH, the commit time, or the current time. */
export function releaseTime() {
  const given = process.env["SOURCE_DATE_EPOCH"];
  if (given !== undefined) return given;
  if (!existsSync(join(root, ".git"))) return String(Math.floor(Date.now() / 1000));
  return output("git", ["log", "-1", "--format=%ct"]).trim();
}

/** Writes `entries` of `folder` to a tar file, owned by root, and returns its path. */
export function writeTar(file, folder, entries = ["."]) {
  const order = ["--sort=name", "--format=gnu", `--mtime=@${releaseTime()}`];
  const owner = ["--owner=0", "--group=0", "--numeric-owner"];
  output("tar", [...order, ...owner, "-C", folder, "-cf", file, ...entries]);
  return file;
}

/** Compresses a file and returns the path of the result. */
export function gzip(file, target = `${file}.gz`) {
  writeFileSync(target, gzipSync(readFileSync(file)));
  return target;
}
