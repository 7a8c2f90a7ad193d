import assert from "node:assert/strict";
import { readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { repositoryRoot, TemporaryDirectory, until } from "@kvorum/testkit";

const { locateRuntime } = createRequire(import.meta.url)(
  join(repositoryRoot, "scripts/release/executable/runtime-files.cjs"),
);

test("extracted files are compared again only after a change or a reboot", {
  skip: process.platform !== "linux" && "needs Linux",
}, async () => {
  using directory = TemporaryDirectory.create({ name: "runtime-files" });
  const locate = (content: string): string =>
    locateRuntime({
      manifest: { id: "build", files: ["file"] },
      contentOf: () => Buffer.from(content),
      executable: join(directory.path, "etcd"),
      environment: { KVORUM_CACHE_DIR: directory.path },
    });
  const extracted = (content: string) => readFileSync(join(locate(content), "file"), "utf8");
  const root = locate("one");
  const [file, stamp] = [join(root, "file"), join(root, "verified")];
  assert.equal(extracted("two"), "one");

  writeFileSync(stamp, "the ID of an earlier boot");
  assert.equal(extracted("two"), "two");
  rmSync(file);
  assert.equal(extracted("two"), "two");
  await until(() => {
    writeFileSync(file, "bad");
    return statSync(file).ctimeMs > statSync(stamp).ctimeMs;
  });
  assert.equal(extracted("two"), "two");
});
