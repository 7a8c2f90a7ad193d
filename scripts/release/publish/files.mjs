// Builds the files of a release once. A later run reuses them, because a rebuilt image differs as soon
// as Debian updates one of its packages.

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../../workspaces.mjs";
import { EMULATORS } from "../code-cache.mjs";
import { requirePrograms } from "./programs.mjs";

const CHECKSUMS = "SHA256SUMS";
/** Records the inputs of a complete build. It is not published. */
const RECORD = "build.json";
const PARTS = ["npm", "client", "deployment", "archive", "image"];

/** @param {string} path */
export const sha256Of = (path) => createHash("sha256").update(readFileSync(path)).digest("hex");

/**
 * Builds the release into its directory, unless an earlier run has done so.
 * @param {import("./arguments.mjs").Release} release
 * @param {string} commit
 * @returns {string[]} the paths of the files, including SHA256SUMS.
 */
export function prepareFiles(release, commit) {
  const { folder, repository, image } = release;
  const record = `${JSON.stringify({ commit, repository, image }, null, 2)}\n`;
  const recordPath = join(folder, RECORD);
  if (!existsSync(folder) || readdirSync(folder).length === 0) build(release, record);
  else if (!existsSync(recordPath) || readFileSync(recordPath, "utf8") !== record) {
    throw new Error(
      `${folder} is not a build of this commit for this --repository and --image-name; ` +
        "remove it, or pass another --out",
    );
  }
  const checksums = join(folder, CHECKSUMS);
  const entries = readFileSync(checksums, "utf8").matchAll(/^(\w{64}) {2}(.+)/gm);
  const paths = [...entries].map(([, digest, name]) => {
    const path = join(folder, name);
    if (sha256Of(path) !== digest) throw new Error(`${path} does not match ${CHECKSUMS}`);
    return path;
  });
  return [...paths, checksums];
}

/** Builds in a temporary directory and renames it, so that an interrupted build is never reused. */
function build({ folder, repository, image }, record) {
  // Without an emulator, the build would omit the code cache of the other architecture's image.
  const foreign = Object.keys(EMULATORS).filter((arch) => arch !== process.arch);
  requirePrograms(["tar", "mmdebstrap", ...foreign.map((arch) => EMULATORS[arch])]);
  mkdirSync(dirname(folder), { recursive: true });
  const staging = mkdtempSync(`${folder}.partial-`);
  try {
    const files = join(staging, "files");
    const options = [`--out=${files}`, `--repository=${repository}`, `--image-name=${image}`];
    const args = [join(root, "scripts/release/main.mjs"), ...PARTS, ...options];
    const { status } = spawnSync(process.execPath, args, {
      stdio: ["ignore", "ignore", "inherit"],
    });
    if (status !== 0) throw new Error("the build failed, and nothing was uploaded");
    writeFileSync(join(files, RECORD), record);
    renameSync(files, folder);
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}
