// Builds a self-contained installation, which needs only the C library. The commands are in the
// top-level directory, as hard links to a single executable. lib/ contains the npm package and its
// dependencies.

import {
  cpSync,
  existsSync,
  linkSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fetchNode } from "../node-runtimes.mjs";
import { output } from "../setup.mjs";
import { root } from "../workspaces.mjs";
import { writeExecutable } from "./single-executable.mjs";

const launcher = createRequire(import.meta.url)("../../bin/launch.cjs");
/** The names of the executable. */
export const commands = [...launcher.commands, "kvorum"];

/** Maps Node's architecture names to those of etcd's releases. */
export const architectures = { x64: "amd64", arm64: "arm64" };

const ADDONS = [
  "@koromix/koffi-linux-ARCH",
  "@lmdb/lmdb-linux-ARCH",
  "@node-rs/bcrypt-linux-ARCH-gnu",
];

const readJson = (path) => JSON.parse(readFileSync(path, "utf8"));

/**
 * Fills the empty directory `folder`.
 * @param options.tarball - the npm package
 * @param options.work - a directory for temporary files
 */
export function writeInstallation({ folder, tarball, arch, work }) {
  const lib = join(folder, "lib");
  mkdirSync(lib);
  output("tar", ["-xzf", tarball, "-C", lib, "--strip-components=1"]);
  installDependencies({ lib, arch, work });
  const manuals = ["CHANGELOG.md", "SECURITY.md", "LICENSE", "docs", "examples", "man"];
  for (const name of manuals) renameSync(join(lib, name), join(folder, name));
  rmSync(join(lib, "README.md"));
  cpSync(join(root, "deploy", "archive"), folder, { recursive: true });
  writeCompletions(join(folder, "completions"));
  // This link lets the examples resolve `import ... from "kvorum"`.
  mkdirSync(join(folder, "node_modules"));
  symlinkSync("../lib", join(folder, "node_modules", "kvorum"));

  const executable = join(lib, "node");
  writeExecutable({ path: executable, lib, arch, work });
  for (const command of commands) linkSync(executable, join(folder, command));
  cpSync(join(fetchNode(arch, work), "LICENSE"), join(lib, "node.LICENSE"));
}

/** Returns the entries of the lockfile that the dependencies of `manifest` resolve to, recursively. */
function lockedDependencies(manifest, lock) {
  const found = new Map([["", manifest]]);
  // Iterating over a Map also visits the entries that are added during the loop.
  for (const [path, { dependencies, optionalDependencies, peerDependencies }] of found) {
    for (const name of Object.keys({
      ...dependencies,
      ...optionalDependencies,
      ...peerDependencies,
    })) {
      const parents = path.split("/node_modules/");
      const nested = parents.map((_, i) => parents.slice(0, i + 1).join("/node_modules/"));
      const match = [...nested.reverse().map((parent) => `${parent}/`), ""]
        .map((prefix) => `${prefix}node_modules/${name}`)
        .find((candidate) => Object.hasOwn(lock.packages, candidate));
      if (match !== undefined) found.set(match, lock.packages[match]);
    }
  }
  return Object.fromEntries(found);
}

/** Installs the versions in the lockfile, with the binaries for `arch`. */
function installDependencies({ lib, arch, work }) {
  const published = readJson(join(lib, "package.json"));
  const { name, version, dependencies, optionalDependencies, bundleDependencies } = published;
  const manifest = { name, version, dependencies, optionalDependencies };
  for (const bundled of bundleDependencies) delete optionalDependencies[bundled];
  const lock = readJson(join(root, "package-lock.json"));
  const project = join(work, `dependencies-${arch}`);
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), JSON.stringify(manifest));
  const packages = lockedDependencies(manifest, lock);
  writeFileSync(join(project, "package-lock.json"), JSON.stringify({ ...lock, packages }));
  const platform = ["--os=linux", `--cpu=${arch}`, "--libc=glibc"];
  const options = ["--ignore-scripts", "--prefer-offline", "--no-audit", ...platform];
  output("npm", ["ci", ...options], { cwd: project });

  // Files that are never loaded: sources, declarations, and binaries for other platforms or ABIs.
  const unused = new RegExp(
    `/\\.(bin|package-lock\\.json)$|\\.([cm]?ts|map|bare|c|h)$|/README\\.md$|musl|node\\.abi\\d+\\.|/prebuilds/(?!linux-${arch}(/|$))`,
  );
  const modules = join(project, "node_modules");
  const filter = (path) => !unused.test(path.slice(modules.length));
  cpSync(modules, join(lib, "node_modules"), { recursive: true, filter });
  // Check that every addon was installed, because npm skips an optional dependency that it fails to
  // download.
  for (const addon of ADDONS.map((one) => one.replace("ARCH", arch))) {
    if (!existsSync(join(modules, addon))) throw new Error(`npm did not install ${addon}`);
  }
}

function writeCompletions(folder) {
  mkdirSync(folder);
  for (const command of ["etcdctl", "etcdutl"]) {
    for (const shell of ["bash", "zsh", "fish"]) {
      const script = output(join(root, "bin", command), ["completion", shell]);
      writeFileSync(join(folder, `${command}.${shell}`), script);
    }
  }
}
