// The command line of `npm run release -- publish`.

import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { root } from "../../workspaces.mjs";

export const USAGE = `Usage: npm run release -- publish --tag vX.Y.Z --repository URL --npm-registry URL
         --image-name NAME --chart-registry NAME [--build | --apply] [OPTION ...]

Publishes the checked-out tag. Without --build or --apply, only prints the plan.

  --repository URL       the repository on GitHub, as https://HOST/OWNER/NAME
  --npm-registry URL     receives the packages kvorum and kvorum-client
  --image-name NAME      the image without a tag, as HOST/PATH
  --chart-registry NAME  receives the chart as NAME/kvorum
  --build                build the files, and upload nothing
  --apply                build the files unless --out has them, and upload what is missing
  --out DIRECTORY        the directory of the files; by default release/TAG
  --attestation FILE     the signed build attestation of those files, for the GitHub release
  --no-provenance        publish without npm provenance, and require no attestation
  --plain-http           connect to the image and chart registries without TLS

npm, skopeo, helm and gh use their own credentials, so log in with each of them first.`;

const OCI_NAME = /^[a-z0-9][a-z0-9.-]*(:\d+)?(\/[a-z0-9]+([._-]+[a-z0-9]+)*)+$/;
/** Tools read a name without such a host as a name on Docker Hub. */
const OCI_HOST = /^(localhost|[^/]*[.:][^/]*)\//;
const isOciName = (name) => OCI_NAME.test(name) && OCI_HOST.test(name);

/** The required options, each with its test and a description of the valid values. */
const REQUIRED = {
  tag: [(tag) => /^v\d+\.\d+\.\d+$/.test(tag), "vX.Y.Z"],
  repository: [
    (url) => /^https:\/\/[\w.-]+\/[\w.-]+\/[\w.-]+(?<!\.git)$/.test(url),
    "https://HOST/OWNER/NAME, without a port or .git",
  ],
  "npm-registry": [
    (url) => /^https?:\/\/[^@\s]+$/.test(url) && URL.canParse(url),
    "an HTTP or HTTPS URL without credentials",
  ],
  "image-name": [isOciName, "HOST/PATH in lower case, without a tag"],
  "chart-registry": [isOciName, "HOST/PATH in lower case, without oci://"],
};

/**
 * @typedef {object} Release
 * @property {"plan" | "build" | "apply"} mode
 * @property {string} tag
 * @property {string} version - the tag without its "v"
 * @property {string} repository
 * @property {string} npmRegistry
 * @property {string} image - the image's name without a tag
 * @property {string} chartRegistry
 * @property {string} folder - the absolute path of the built files
 * @property {string | undefined} attestation - an absolute path
 * @property {boolean} hasProvenance
 * @property {boolean} isPlainHttp
 */

/**
 * @param {string[]} args
 * @returns {Release | null} null if the arguments request help.
 * @throws Error if an argument is missing or invalid.
 */
export function parseRelease(args) {
  const ofType = (type, names) => Object.fromEntries(names.map((name) => [name, { type }]));
  const { values } = parseArgs({
    args,
    options: {
      ...ofType("string", [...Object.keys(REQUIRED), "out", "attestation"]),
      ...ofType("boolean", ["build", "apply", "no-provenance", "plain-http"]),
      help: { type: "boolean", short: "h" },
    },
  });
  if (values.help) return null;
  for (const [name, [isValid, expected]] of Object.entries(REQUIRED)) {
    if (values[name] === undefined) throw new Error(`--${name} is required`);
    if (!isValid(values[name])) throw new Error(`--${name} must be ${expected}`);
  }
  if (values["image-name"] === `${values["chart-registry"]}/kvorum`) {
    throw new Error("the image and the chart would have the same name; change --chart-registry");
  }
  if (values.build && values.apply) throw new Error("pass either --build or --apply");
  if (values.apply && !values["no-provenance"] && values.attestation === undefined) {
    throw new Error("--apply needs --attestation FILE, or --no-provenance");
  }
  return {
    mode: ["build", "apply"].find((mode) => values[mode]) ?? "plan",
    tag: values.tag,
    version: values.tag.slice(1),
    repository: values.repository,
    npmRegistry: values["npm-registry"],
    image: values["image-name"],
    chartRegistry: values["chart-registry"],
    folder: resolve(values.out ?? join(root, "release", values.tag)),
    attestation: values.attestation === undefined ? undefined : resolve(values.attestation),
    hasProvenance: !values["no-provenance"],
    isPlainHttp: values["plain-http"] === true,
  };
}
