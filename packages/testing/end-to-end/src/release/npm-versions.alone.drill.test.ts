/** Runs the installation commands of the README and the manual with each supported npm. */

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import {
  kvorumServer,
  MemberProcess,
  repositoryRoot,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { npmInstall, REGISTRY_ACCESS, run } from "./user-commands.ts";

const NEWEST = "12.2.3";
const VERSIONS = ["11.19.1", NEWEST];

/** Returns the first command on a page that starts with `prefix`. */
function documented(prefix: string, page = "docs/start/installation.md"): string {
  const spans = readFileSync(join(repositoryRoot, page), "utf8").split(/[`\n]/);
  return spans.find((span) => span.startsWith(prefix)) ?? assert.fail(`${page} lacks ${prefix}`);
}

function skipGit(version: string): string | false {
  if (!existsSync(join(repositoryRoot, ".git"))) return "this is not a Git checkout";
  const isWanted = version === NEWEST || process.env["KVORUM_SLOW_PEERS"] === "1";
  return isWanted ? skipWithout("git") : "set KVORUM_SLOW_PEERS=1";
}

for (const version of VERSIONS) {
  test(`npm ${version}`, async (t) => {
    using directory = TemporaryDirectory.create({ name: "npm-version" });
    const project = (name: string): string => {
      const folder = join(directory.path, name);
      mkdirSync(folder);
      writeFileSync(join(folder, "package.json"), "{}");
      return folder;
    };
    const tools = project("tools");
    npmInstall(tools, `npm@${version}`);
    const shell = (script: string, folder: string) =>
      run("sh", ["-ec", script], folder, {
        ...REGISTRY_ACCESS,
        PATH: `${join(tools, "node_modules/.bin")}${delimiter}${process.env["PATH"]}`,
        npm_config_prefix: join(folder, "global"),
        npm_config_prefer_offline: "true",
        npm_config_audit: "false",
        npm_config_update_notifier: "false",
      });
    const installGlobally = (folder: string) => {
      shell(documented("npm install -g ./"), folder);
      // etcd loads its addons even for this flag.
      assert.match(shell("global/bin/etcd --version", folder), /^etcd Version: /);
    };
    assert.equal(shell("npm --version", tools).trim(), version);

    await t.test("builds and installs both packages", () => {
      const out = project("release");
      shell(`${documented("npm run release", "README.md")} client --out '${out}'`, repositoryRoot);
      installGlobally(out);
      shell(documented("npm install ./kvorum-client"), out);
      assert.equal(shell(`node -p 'require("kvorum-client").Etcd.name'`, out), "Etcd\n");
    });

    await t.test("runs the README's library example outside the checkout", async () => {
      const folder = project("application");
      shell(
        documented("npm install CHECKOUT", "README.md").replace("CHECKOUT", directory.path),
        folder,
      );
      const member = await MemberProcess.start({ command: kvorumServer()! });
      t.after(() => member.dispose());
      const [, example] = /```js\n(.*?)```/s.exec(
        readFileSync(join(repositoryRoot, "README.md"), "utf8"),
      )!;
      writeFileSync(join(folder, "hello.mjs"), example!.replace("localhost:2379", member.endpoint));
      assert.equal(shell(documented("node hello", "README.md"), folder), "hello\n");
    });

    await t.test("packs and installs a Git URL", { skip: skipGit(version) }, () => {
      const folder = project("git");
      run(
        "git",
        ["clone", "--bare", "--depth=1", `file://${repositoryRoot}`, "kvorum.git"],
        folder,
      );
      shell(documented("npm pack").replace("URL", `file://${folder}/kvorum.git`), folder);
      installGlobally(folder);
    });
  });
}
