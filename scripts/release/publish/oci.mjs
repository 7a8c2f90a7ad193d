// Publishes the multi-architecture image and the Helm chart to OCI registries.

import { createHash } from "node:crypto";
import { join } from "node:path";
import { output } from "../../setup.mjs";
import { combineImages } from "../image.mjs";
import { sha256Of } from "./files.mjs";
import { lookUp } from "./programs.mjs";

/** Returns the manifest of `reference` as the registry stores it, or null if there is none. */
function readManifest(reference, { isPlainHttp }, cwd) {
  const args = ["inspect", "--raw", `--tls-verify=${!isPlainHttp}`, `docker://${reference}`];
  return lookUp("skopeo", args, { cwd, notFound: /\b(manifest|name) unknown\b/ });
}

/**
 * @param {string[]} archives - the image of each architecture
 * @param {import("./arguments.mjs").Release} release
 * @param {string} cwd - a temporary directory
 * @returns {import("./main.mjs").Upload}
 */
export function imageUpload(archives, release, cwd) {
  const reference = `${release.image}:${release.version}`;
  const digest = combineImages(archives, join(cwd, "image"));
  return {
    name: `the image ${reference}`,
    inspect() {
      const index = readManifest(reference, release, cwd);
      if (index === null) return "missing";
      const published = `sha256:${createHash("sha256").update(index).digest("hex")}`;
      return published === digest ? "same" : "different";
    },
    upload() {
      const options = ["--all", "--preserve-digests", `--dest-tls-verify=${!release.isPlainHttp}`];
      output("skopeo", ["copy", ...options, "oci:image", `docker://${reference}`], { cwd });
    },
  };
}

/**
 * @param {import("./arguments.mjs").Release} release
 * @param {string} cwd - a temporary directory
 * @returns {import("./main.mjs").Upload}
 */
export function chartUpload(release, cwd) {
  const { chartRegistry, version, folder, isPlainHttp } = release;
  const reference = `${chartRegistry}/kvorum:${version}`;
  const chart = join(folder, `kvorum-chart-${version}.tgz`);
  return {
    name: `the chart ${reference}`,
    inspect() {
      const manifest = readManifest(reference, release, cwd);
      if (manifest === null) return "missing";
      // Compare the layer, because Helm adds a timestamp to the manifest.
      const published = JSON.parse(manifest).layers?.[0]?.digest;
      return published === `sha256:${sha256Of(chart)}` ? "same" : "different";
    },
    upload() {
      const options = isPlainHttp ? ["--plain-http"] : [];
      output("helm", ["push", ...options, chart, `oci://${chartRegistry}`], { cwd });
    },
  };
}
