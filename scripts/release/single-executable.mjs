// Builds a Node.js single executable application that embeds the installed npm package. The code that
// runs inside it is in executable/.

import { createHash } from "node:crypto";
import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fetchNode } from "../node-runtimes.mjs";
import { output } from "../setup.mjs";
import { root } from "../workspaces.mjs";

const require = createRequire(import.meta.url);
const { BUILD_FILE } = require("./executable/runtime-files.cjs");

/**
 * The V8 flags of bin/etcd. They apply to all commands, which share the executable. Built-in flags
 * cannot be overridden, so the size limit of the young generation is omitted. V8's default is the
 * same except on small hosts, and etcd lowers it under a memory limit.
 */
export function nodeFlags() {
  const flags = /exec node (.*) "\$0"/.exec(readFileSync(join(root, "bin/etcd"), "utf8"))?.[1];
  if (flags === undefined) throw new Error("bin/etcd: no `exec node FLAGS` line");
  return flags.split(" ").filter((flag) => !flag.startsWith("--max-semi-space-size="));
}

/** Lists the files that the commands need, and derives the build ID from their contents. */
function manifestOf(lib) {
  const files = readdirSync(lib, { recursive: true })
    .filter((path) => /^(package\.json$|bin\/|dist\/(?!types\/)|node_modules\/)/.test(path))
    // The libraries are for applications.
    .filter((path) => !/^dist\/(client|server|testing)\./.test(path))
    .filter((path) => statSync(join(lib, path)).isFile())
    .sort();
  const hash = createHash("sha256");
  for (const path of files) hash.update(`${path}\0`).update(readFileSync(join(lib, path)));
  return { id: hash.digest("hex").slice(0, 16), files };
}

/** Writes the executable for `arch` to `path`, and records its build ID in `lib`. */
export function writeExecutable({ path, lib, arch, work }) {
  const manifest = manifestOf(lib);
  writeFileSync(join(lib, BUILD_FILE), manifest.id);
  writeFileSync(join(work, "manifest.json"), JSON.stringify(manifest));
  require("esbuild").buildSync({
    absWorkingDir: root,
    entryPoints: ["scripts/release/executable/main.cjs"],
    outfile: join(work, "main.cjs"),
    bundle: true,
    platform: "node",
  });
  const assets = Object.fromEntries(manifest.files.map((one) => [`files/${one}`, join(lib, one)]));
  const config = {
    main: "main.cjs",
    executable: join(fetchNode(arch, work), "bin/node"),
    output: path,
    disableExperimentalSEAWarning: true,
    execArgv: nodeFlags(),
    assets: { manifest: "manifest.json", ...assets },
  };
  writeFileSync(join(work, "sea.json"), JSON.stringify(config));
  // The blob depends on the version of Node.js that writes it, but not on the architecture.
  const hostNode = join(fetchNode(process.arch, work), "bin/node");
  output(hostNode, ["--build-sea", "sea.json"], { cwd: work });
  chmodSync(path, 0o755);
}
