/**
 * Publishes a tagged copy of this tree to Verdaccio and docker-registry on loopback, and installs it
 * from there. The real `gh` talks to a fake of GitHub's API. The tests share the registries, and run
 * in order.
 */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import {
  freePorts,
  PeerProcess,
  repositoryRoot,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { FakeGitHub, REPOSITORY } from "./fake-github.ts";
import { npmInstall, REGISTRY_ACCESS, run } from "./user-commands.ts";

const VERDACCIO = "verdaccio@6.10.4";
const { version } = JSON.parse(readFileSync(join(repositoryRoot, "package.json"), "utf8"));
const ARCHIVE = `kvorum-v${version}-linux-amd64.tar.gz`;
const ATTESTATION = "attestation.sigstore.json";

test("actionlint finds no problem in the workflows", { skip: skipWithout("actionlint") }, () => {
  assert.equal(run("actionlint", [], repositoryRoot), "");
});

const PROGRAMS = ["git", "skopeo", "helm", "gh", "docker-registry", "mmdebstrap", "qemu-aarch64"];
const noCheckout = !existsSync(join(repositoryRoot, ".git")) && "this is not a Git checkout";

describe("npm run release -- publish", { skip: skipWithout(...PROGRAMS) || noCheckout }, () => {
  let directory: TemporaryDirectory;
  let npmRegistry = "";
  let ociRegistry = "";
  const path = (...names: string[]) => join(directory.path, ...names);
  const image = () => `${ociRegistry}/owner/kvorum`;
  const registries: PeerProcess[] = [];
  const github = new FakeGitHub();
  /** The requests to npm's default registry, which is this server in every run with --apply. */
  const strayRequests: string[] = [];
  const defaultRegistry = createServer((request, response) => {
    strayRequests.push(`${request.method} ${request.url}`);
    response.writeHead(403).end();
  });

  before(async () => {
    directory = TemporaryDirectory.create({ name: "publish" });
    const [npmPort, ociPort, defaultPort] = await freePorts(3);
    npmRegistry = `http://127.0.0.1:${npmPort}/`;
    ociRegistry = `127.0.0.1:${ociPort}`;
    await once(defaultRegistry.listen(defaultPort, "127.0.0.1"), "listening");
    await github.listen(path("github.sock"));
    await startRegistries();
    await writeHome(`http://127.0.0.1:${defaultPort}/`);
    writeCheckout();
    writeFileSync(path(ATTESTATION), "{}\n");
  });

  after(async () => {
    await Promise.all(registries.map((registry) => registry.stop()));
    github.close();
    defaultRegistry.close();
    directory.remove();
  });

  async function startRegistries(): Promise<void> {
    mkdirSync(path("verdaccio"));
    writeFileSync(path("verdaccio/package.json"), "{}");
    npmInstall(path("verdaccio"), VERDACCIO);
    // Without uplinks, Verdaccio contacts no other registry.
    const npm = {
      listen: npmRegistry,
      storage: path("verdaccio/storage"),
      max_body_size: "100mb",
      auth: { htpasswd: { file: path("verdaccio/htpasswd") } },
      packages: { "**": { access: "$all", publish: "$authenticated" } },
    };
    const oci = {
      version: "0.1",
      http: { addr: ociRegistry },
      storage: { filesystem: { rootdirectory: path("oci") } },
    };
    writeFileSync(path("npm.yaml"), JSON.stringify(npm));
    writeFileSync(path("oci.yaml"), JSON.stringify(oci));
    const verdaccio = path("verdaccio/node_modules/.bin/verdaccio");
    registries.push(
      new PeerProcess(verdaccio, ["--config", path("npm.yaml")]),
      new PeerProcess("docker-registry", ["serve", path("oci.yaml")]),
    );
    await registries[0]!.eventually(() => fetch(`${npmRegistry}-/ping`));
    await registries[1]!.eventually(() => fetch(`http://${ociRegistry}/v2/`));
  }

  /** Writes a home directory whose configuration names only this test's servers. */
  async function writeHome(defaultUrl: string): Promise<void> {
    const response = await fetch(`${npmRegistry}-/user/org.couchdb.user:drill`, {
      method: "PUT",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ name: "drill", password: "password" }),
    });
    const { token } = (await response.json()) as { token: string };
    mkdirSync(path("home/.config/gh"), { recursive: true });
    const npmrc = [
      `registry=${defaultUrl}`,
      "scope=@other",
      `@other:registry=${defaultUrl}`,
      `${npmRegistry.replace("http:", "")}:_authToken=${token}`,
      "update-notifier=false",
      "fetch-retries=0",
    ];
    writeFileSync(path("home/.npmrc"), npmrc.join("\n"));
    writeFileSync(path("home/.config/gh/config.yml"), `http_unix_socket: ${path("github.sock")}\n`);
  }

  /** Commits and tags the files of this tree, including uncommitted edits, in a new repository. */
  function writeCheckout(): void {
    const listing = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
    for (const name of run("git", listing, repositoryRoot).split("\0")) {
      const source = join(repositoryRoot, name);
      if (name !== "" && existsSync(source)) cpSync(source, path("checkout", name));
    }
    const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
    for (const command of ["init", "add --all", "commit --message=release", `tag v${version}`]) {
      run("git", [...identity, ...command.split(" ")], path("checkout"));
    }
  }

  const publishArguments = () => [
    ...["run", "--silent", "release", "--", "publish", "--plain-http"],
    `--tag=v${version}`,
    `--repository=${REPOSITORY}`,
    `--npm-registry=${npmRegistry}`,
    `--image-name=${image()}`,
    `--chart-registry=${ociRegistry}/owner/charts`,
    `--out=${path("files")}`,
  ];

  /** Runs a program without the host's credentials, registry settings and CI identity. */
  function runIsolated(program: string, args: readonly string[], cwd = directory.path) {
    const env = {
      PATH: process.env["PATH"],
      HOME: path("home"),
      GH_ENTERPRISE_TOKEN: "token",
      GH_NO_UPDATE_NOTIFIER: "1",
    };
    return new Promise<{ failed: boolean; stdout: string; stderr: string }>((resolve) => {
      execFile(program, args, { cwd, env }, (error, stdout, stderr) => {
        resolve({ failed: error !== null, stdout, stderr });
      });
    });
  }

  async function outputOf(program: string, ...args: string[]): Promise<string> {
    const { failed, stdout, stderr } = await runIsolated(program, args);
    assert.ok(!failed, stderr);
    return stdout;
  }

  const publish = (...args: string[]) =>
    runIsolated("npm", [...publishArguments(), ...args], path("checkout"));
  const apply = (...args: string[]) => publish("--apply", "--no-provenance", ...args);

  async function assertFails(result: ReturnType<typeof publish>, error: RegExp): Promise<void> {
    const { failed, stdout, stderr } = await result;
    assert.match(stderr, error);
    assert.ok(failed);
    assert.equal(stdout, "", "something was uploaded");
  }

  async function assertNothingPublished(): Promise<void> {
    const catalog = await fetch(`http://${ociRegistry}/v2/_catalog`);
    assert.deepEqual(await catalog.json(), { repositories: [] });
    assert.equal((await fetch(`${npmRegistry}kvorum-client`)).status, 404);
    assert.equal(github.writes, 0);
  }

  test("without --apply, it only prints a plan", async () => {
    const { failed, stdout, stderr } = await publish();
    assert.ok(!failed, stderr);
    assert.ok(stdout.includes(`Push the image ${image()}:${version} `), stdout);
    assert.ok(!existsSync(path("files")));
    await assertNothingPublished();
  });

  test("it rejects npm's --dry-run, which the other tools would ignore", async () => {
    const args = ["--dry-run", ...publishArguments(), "--apply", "--no-provenance"];
    await assertFails(runIsolated("npm", args, path("checkout")), /omit --apply/);
  });

  test("if the build fails, it uploads nothing", async () => {
    // The default registry rejects the download of the build tools.
    await assertFails(apply(), /the build failed/);
    assert.ok(!existsSync(path("files")));
    await assertNothingPublished();
    assert.ok(strayRequests.splice(0).every((request) => request.startsWith("GET ")));
  });

  test("--build uploads nothing", async () => {
    const install = ["ci", "--ignore-scripts", "--prefer-offline"];
    run("npm", install, path("checkout"), REGISTRY_ACCESS);
    run("npm", [...publishArguments(), "--build"], path("checkout"), REGISTRY_ACCESS);
    await assertNothingPublished();
    // As in the workflow, the upload runs without the dependencies.
    rmSync(path("checkout/node_modules"), { recursive: true });
  });

  test("it rejects files that were altered, or built for another image", async () => {
    await assertFails(apply(`--image-name=${ociRegistry}/other`), /is not a build of this commit/);
    const compose = readFileSync(path("files/compose.yaml"));
    writeFileSync(path("files/compose.yaml"), "altered");
    await assertFails(apply(), /compose\.yaml does not match SHA256SUMS/);
    writeFileSync(path("files/compose.yaml"), compose);
    await assertNothingPublished();
  });

  test("it uploads nothing if it cannot inspect a destination", async () => {
    const [port] = await freePorts(1);
    await assertFails(apply(`--npm-registry=http://127.0.0.1:${port}/`), /ECONNREFUSED/);
    await assertNothingPublished();
  });

  test("a second run finishes an interrupted one, and a third changes nothing", async () => {
    // Outside CI, npm cannot sign provenance, which stops this run at the first package.
    const attestation = `--attestation=${path(ATTESTATION)}`;
    const first = await publish("--apply", attestation);
    assert.match(first.stderr, /provenance generation not supported/);
    assert.ok(first.failed);
    assert.equal(github.release?.draft, true);
    github.assets.set(ARCHIVE, { state: "starter", content: Buffer.alloc(0) });

    const second = await apply(attestation);
    assert.ok(!second.failed, second.stderr);
    assert.deepEqual(second.stdout.match(/(?<=^uploaded: ).*/gm), [
      `the asset ${ARCHIVE}`,
      `kvorum-client@${version} on ${npmRegistry}`,
      `kvorum@${version} on ${npmRegistry}`,
      `the GitHub release v${version}`,
    ]);

    const { writes } = github;
    const third = await apply(attestation);
    assert.ok(!third.failed, third.stderr);
    assert.doesNotMatch(third.stdout, /^uploaded/m);
    assert.equal(github.writes, writes);
  });

  test("the GitHub release has the notes, the files, their checksums and the attestation", () => {
    assert.equal(github.release?.draft, false);
    assert.match(github.release.body, /^### /m);
    mkdirSync(path("assets"));
    for (const [name, { content }] of github.assets) writeFileSync(path("assets", name), content);
    const checked = run("sha256sum", ["--check", "SHA256SUMS"], path("assets"));
    for (const name of [ARCHIVE, ARCHIVE.replace("amd64", "arm64")]) {
      assert.ok(checked.includes(`${name}: OK`), checked);
    }
    assert.ok(github.assets.has(ATTESTATION));
    const compose = readFileSync(path("assets/compose.yaml"), "utf8");
    assert.deepEqual(compose.match(/image: .*/g), [`image: ${image()}:${version}`]);
  });

  test("both packages install from the registry", async () => {
    const project = path("project");
    mkdirSync(project);
    writeFileSync(join(project, "package.json"), "{}");
    // Verdaccio lacks the dependencies of kvorum, so download the packages in a separate step.
    const names = ["kvorum", "kvorum-client"];
    await outputOf("npm", "pack", "--scope=", `--registry=${npmRegistry}`, ...names);
    npmInstall(project, ...names.map((name) => path(`${name}-${version}.tgz`)));
    assert.ok(run("node_modules/.bin/etcd", ["--version"], project).includes(version));
    for (const name of names) {
      const script = `require("${name}").Etcd.name + " " + require("${name}/package.json").repository.url`;
      assert.equal(run(process.execPath, ["-p", script], project), `Etcd git+${REPOSITORY}.git\n`);
    }
  });

  test("the image can be pulled for both architectures, and its etcd runs", async () => {
    const source = `docker://${image()}:${version}`;
    for (const [arch, name] of Object.entries({ x64: "amd64", arm64: "arm64" })) {
      const pull = ["copy", "--src-tls-verify=false", source, `dir:${path(name)}`];
      await outputOf("skopeo", `--override-arch=${name}`, ...pull);
      const blob = ({ digest }: { digest: string }) => path(name, digest.replace("sha256:", ""));
      const { config, layers } = JSON.parse(readFileSync(path(name, "manifest.json"), "utf8"));
      const settings = JSON.parse(readFileSync(blob(config), "utf8"));
      assert.equal(settings.architecture, name);
      assert.ok(settings.config.Labels["org.opencontainers.image.source"].endsWith(REPOSITORY));
      if (arch !== process.arch) continue;
      await outputOf("tar", "-xzf", blob(layers[0]), "-C", path(name), "./opt");
      assert.ok((await outputOf(path(name, "opt/kvorum/etcd"), "--version")).includes(version));
    }
  });

  test("the chart can be pulled, and names the published image", async () => {
    const chart = `oci://${ociRegistry}/owner/charts/kvorum`;
    await outputOf("helm", "pull", "--plain-http", chart, "--version", version, "--untar");
    assert.match(
      await outputOf("helm", "show", "chart", path("kvorum")),
      RegExp(`sources:\\n- .*${REPOSITORY}`),
    );
    const manifests = await outputOf("helm", "template", "etcd", path("kvorum"));
    const images = new Set(manifests.match(/(?<=\bimage: ).*/g));
    assert.deepEqual([...images], [`"${image()}:${version}"`]);
  });

  test("it never replaces a published file with other bytes", async () => {
    // Stands for a rebuild in which one file of each kind has changed.
    const files = path("files");
    const changed = [`kvorum-chart-${version}.tgz`, `kvorum-client-${version}.tgz`];
    for (const name of changed) writeFileSync(join(files, name), "rebuilt");
    const imageOf = (arch: string) => `kvorum-v${version}-linux-${arch}.oci.tar`;
    cpSync(join(files, imageOf("amd64")), join(files, imageOf("arm64")));
    const names = readFileSync(join(files, "SHA256SUMS"), "utf8").match(/(?<= {2}).+/g)!;
    writeFileSync(join(files, "SHA256SUMS"), run("sha256sum", names, files));
    github.assets.delete("Containerfile");

    const { writes } = github;
    const result = apply();
    await assertFails(result, /already published with other content/);
    assert.deepEqual((await result).stderr.match(/(?<=^ {2}).+/gm)?.sort(), [
      `kvorum-client@${version} on ${npmRegistry}`,
      "the asset SHA256SUMS",
      ...[...changed, imageOf("arm64")].map((name) => `the asset ${name}`),
      `the chart ${ociRegistry}/owner/charts/kvorum:${version}`,
      `the image ${image()}:${version}`,
    ]);
    assert.equal(github.writes, writes);
  });

  test("no upload contacted npm's default registry", () => {
    assert.deepEqual(strayRequests, []);
  });
});
