import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { mock, test } from "node:test";
import { readDirectory } from "./files.ts";

/** Reads a ConfigMap that is updated just before the first call of `method`. */
function readDuringUpdate(method: "readlinkSync" | "openSync" | "closeSync") {
  const root = fs.mkdtempSync(`${tmpdir()}/kvorum-volume-`);
  const publish = (version: string) => {
    fs.mkdirSync(`${root}/..${version}`);
    fs.writeFileSync(`${root}/..${version}/mode`, version);
    fs.symlinkSync(`..${version}`, `${root}/..data_tmp`);
    fs.renameSync(`${root}/..data_tmp`, `${root}/..data`);
  };
  publish("old");
  fs.symlinkSync("..data/mode", `${root}/mode`);
  const original = fs[method];
  const mocked = mock.method(fs, method, (...args: unknown[]) => {
    restore();
    publish("new");
    fs.rmSync(`${root}/..old`, { recursive: true });
    return Reflect.apply(original, fs, args);
  });
  function restore(): void {
    mocked.mock.restore();
    syncBuiltinESMExports();
  }
  syncBuiltinESMExports();
  try {
    return readDirectory(root, "").entries.map(({ key, value }) => [key, value]);
  } finally {
    restore();
    fs.rmSync(root, { recursive: true });
  }
}

test("a ConfigMap that is updated before ..data is resolved is read in its new version", () => {
  assert.deepEqual(readDuringUpdate("readlinkSync"), [["mode", "new"]]);
});

test("a later update of a ConfigMap is reported, also if it makes a read fail", () => {
  assert.throws(() => readDuringUpdate("openSync"), /volume was updated/);
  assert.throws(() => readDuringUpdate("closeSync"), /volume was updated/);
});
