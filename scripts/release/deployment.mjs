// The files that deploy the image: the packed Helm chart, the Compose file and the Containerfile.

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../workspaces.mjs";
import { gzip, writeTar } from "./tar.mjs";

/** Returns the paths of the files. */
export function packDeployment({ folder, work, version }) {
  // Helm requires the top directory to have the chart's name.
  const chart = join(work, "kvorum");
  cpSync(join(root, "deploy", "chart"), chart, { recursive: true });
  const manifest = join(chart, "Chart.yaml");
  const text = readFileSync(manifest, "utf8");
  writeFileSync(manifest, text.replace(/^(version|appVersion): .*$/gm, `$1: ${version}`));
  const tar = writeTar(join(work, "chart.tar"), work, ["kvorum"]);
  const packed = gzip(tar, join(folder, `kvorum-chart-${version}.tgz`));
  const files = ["compose.yaml", "Containerfile"].map((name) => {
    cpSync(join(root, "deploy", name), join(folder, name));
    return join(folder, name);
  });
  return [packed, ...files];
}
