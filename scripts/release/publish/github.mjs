// Publishes the GitHub release. It remains a draft until everything else has been uploaded.

import { rmSync } from "node:fs";
import { basename, join } from "node:path";
import { output } from "../../setup.mjs";
import { sha256Of } from "./files.mjs";
import { lookUp } from "./programs.mjs";

/**
 * @param {{ files: string[], notes: string }} content
 * @param {import("./arguments.mjs").Release} release
 * @param {string} cwd - a temporary directory
 * @returns {{ draft: Upload[], publication: Upload }} `draft` creates the release and its assets.
 * @typedef {import("./main.mjs").Upload} Upload
 */
export function githubUploads({ files, notes }, { tag, version, repository }, cwd) {
  const command = (verb, ...args) => ["release", verb, tag, `--repo=${repository}`, ...args];
  const gh = (args, options) => output("gh", args, { cwd, ...options });
  const view = command("view", "--json=isDraft,assets");
  const json = lookUp("gh", view, { cwd, notFound: /^release not found$/m });
  const existing = json === null ? null : JSON.parse(json);

  const creation = {
    name: `the draft of the GitHub release ${tag}`,
    inspect: () => (existing === null ? "missing" : "same"),
    upload() {
      const options = ["--draft", "--verify-tag", `--title=Kvorum ${version}`, "--notes-file=-"];
      gh(command("create", ...options), { input: notes });
    },
  };
  const assets = files.map((file) => {
    const name = basename(file);
    const asset = existing?.assets.find((one) => one.name === name);
    return {
      name: `the asset ${name}`,
      inspect() {
        // An interrupted upload can leave an empty asset in another state.
        if (asset?.state !== "uploaded") return "missing";
        const copy = join(cwd, "asset");
        gh(command("download", `--pattern=${name}`, `--output=${copy}`));
        const digest = sha256Of(copy);
        rmSync(copy);
        return digest === sha256Of(file) ? "same" : "different";
      },
      upload() {
        if (asset !== undefined) gh(command("delete-asset", name, "--yes"));
        gh(command("upload", file));
      },
    };
  });
  const publication = {
    name: `the GitHub release ${tag}`,
    inspect: () => (existing?.isDraft === false ? "same" : "missing"),
    upload: () => gh(command("edit", "--draft=false")),
  };
  return { draft: [creation, ...assets], publication };
}
