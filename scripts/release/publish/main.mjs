// npm run release -- publish: builds a tagged release, and uploads it to the registries and GitHub.
// The upload needs no node_modules, so that no dependency runs while credentials are present.

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../../workspaces.mjs";
import { parseRelease, USAGE } from "./arguments.mjs";
import { prepareFiles } from "./files.mjs";
import { githubUploads } from "./github.mjs";
import { npmUpload } from "./npm.mjs";
import { chartUpload, imageUpload } from "./oci.mjs";
import { requirePrograms } from "./programs.mjs";
import { readSource } from "./source.mjs";

/**
 * @typedef {object} Upload
 * @property {string} name
 * @property {() => "missing" | "same" | "different"} inspect - compares the destination with the
 *   local file.
 * @property {() => void} upload
 */

const PACKAGES = ["kvorum-client", "kvorum"];

/**
 * @param {string[]} args - the arguments after `publish`
 * @returns {number} the exit code.
 */
export function publish(args) {
  let release;
  try {
    release = parseRelease(args);
  } catch (error) {
    console.error(`release: ${error.message}\n\n${USAGE}`);
    return 2;
  }
  try {
    if (release === null) console.log(USAGE);
    else MODES[release.mode](release, readSource(root, release));
    return 0;
  } catch (error) {
    console.error(`release: ${error.message}`);
    return 1;
  }
}

const MODES = { plan: printPlan, build, apply };

function printPlan(release, { commit, notes }) {
  const { tag, version, hasProvenance } = release;
  const packages = PACKAGES.map((name) => `${name}@${version}`).join(" and ");
  console.log(`Plan for ${tag} (${commit}):

1. Build all files in ${release.folder}, or verify the files of an earlier run.
2. Push the image ${release.image}:${version} for amd64 and arm64.
3. Push the chart oci://${release.chartRegistry}/kvorum:${version}.
4. Upload the files${hasProvenance ? " and their attestation" : ""} to a draft release of ${release.repository}.
5. Publish ${packages} to ${release.npmRegistry}, ${hasProvenance ? "with" : "without"} provenance.
6. Publish the draft, with these notes:

${notes}
Nothing was built or uploaded. Pass --apply to publish.`);
}

function build(release, { commit }) {
  for (const file of prepareFiles(release, commit)) console.log(file);
}

function apply(release, { commit, notes }) {
  // Only npm would honor this setting, and everything else would be published.
  if (process.env.npm_config_dry_run === "true") {
    throw new Error("npm's --dry-run does not apply here; omit --apply to print the plan");
  }
  requirePrograms(["npm", "skopeo", "helm", "gh"]);
  const { attestation } = release;
  if (attestation !== undefined && !existsSync(attestation)) {
    throw new Error(`${attestation} does not exist`);
  }
  const files = prepareFiles(release, commit);
  const images = files.filter((file) => file.endsWith(".oci.tar"));
  if (attestation !== undefined) files.push(attestation);
  const work = mkdtempSync(join(tmpdir(), "kvorum-publish-"));
  try {
    const github = githubUploads({ files, notes }, release, work);
    // An npm version can never be used again, so it follows the uploads that can be deleted.
    uploadMissing([
      imageUpload(images, release, work),
      chartUpload(release, work),
      ...github.draft,
      ...PACKAGES.map((name) => npmUpload(name, release, work)),
      github.publication,
    ]);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/**
 * Inspects every destination first, so that a conflict stops the run before its first upload.
 * @param {Upload[]} uploads
 */
function uploadMissing(uploads) {
  const states = new Map(uploads.map((one) => [one, one.inspect()]));
  const conflicts = uploads.filter((one) => states.get(one) === "different");
  if (conflicts.length > 0) {
    throw new Error(
      `already published with other content:\n${conflicts.map(({ name }) => `  ${name}\n`).join("")}` +
        "Nothing was uploaded. Pass the first run's files with --out, or release a new version.",
    );
  }
  for (const [{ name, upload }, state] of states) {
    if (state === "missing") upload();
    console.log(`${state === "missing" ? "uploaded" : "skipped, already uploaded"}: ${name}`);
  }
}
