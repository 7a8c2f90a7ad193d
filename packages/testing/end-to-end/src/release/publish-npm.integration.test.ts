/** Runs the npm upload of `npm run release -- publish` against a fake registry. */

import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";

/** Uploads a package to a registry that is scanning an earlier upload, and then shows `shown(upload)`. */
async function uploadDuringScan(t: TestContext, shown: (upload: object) => object): Promise<void> {
  using directory = TemporaryDirectory.create({ name: "publish-npm" });
  const folder = directory.path;
  mkdirSync(join(folder, "package"));
  writeFileSync(join(folder, "package/package.json"), '{"name":"kvorum","version":"1.2.3"}');
  execFileSync("tar", ["-czf", "kvorum-1.2.3.tgz", "package"], { cwd: folder });
  let upload: object | null = null;
  const registry = createServer((request, response) => {
    if (request.method === "PUT") {
      void json(request).then((body) => {
        upload = body as object;
        response.writeHead(409).end('{"error":"Cannot publish over previously staged version"}');
      });
    } else if (upload === null) response.writeHead(404).end("{}");
    else response.end(JSON.stringify(shown(upload)));
  });
  await once(registry.listen(0, "127.0.0.1"), "listening");
  t.after(() => registry.close());
  const host = `127.0.0.1:${(registry.address() as AddressInfo).port}`;
  writeFileSync(join(folder, "npmrc"), `//${host}/:_authToken=test\n`);
  const release = { version: "1.2.3", folder, npmRegistry: `http://${host}`, hasProvenance: false };
  const module = pathToFileURL(join(repositoryRoot, "scripts/release/publish/npm.mjs"));
  const program = `const { npmUpload } = await import(process.argv[1]);
    npmUpload("kvorum", ${JSON.stringify(release)}, ".").upload();`;
  const env = {
    PATH: process.env["PATH"],
    NPM_CONFIG_USERCONFIG: join(folder, "npmrc"),
    NPM_CONFIG_CACHE: join(folder, "cache"),
    NPM_CONFIG_UPDATE_NOTIFIER: "false",
  };
  await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program, module.href], {
    cwd: folder,
    env,
  });
}

test("an upload that the registry is scanning counts once it shows the same content", (t) =>
  uploadDuringScan(t, (upload) => upload));

test("an upload that the registry is scanning fails if it shows other content", (t) =>
  assert.rejects(
    uploadDuringScan(t, (upload) =>
      JSON.parse(JSON.stringify(upload).replaceAll("sha512-", "sha512-A")),
    ),
    /already published with other content/,
  ));
