import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedDisk } from "../testing/simulated-file-system.ts";
import { LmdbStoreFiles } from "./lmdb-store-files.ts";

test("prepare() removes the leftovers of an interrupted copy but keeps backups", () => {
  const fileSystem = new SimulatedDisk().fileSystem();
  fileSystem.makeDirectory("/snap");
  const own = ["kvorum.mdb.1.tmp", "kvorum.mdb.1.tmp-lock"];
  const others = ["kvorum.mdb-lock", "kvorum.mdb.2026-12-20", "kvorum.mdb.bak", "other.mdb.1.tmp"];
  for (const name of [...own, ...others]) fileSystem.open(`/snap/${name}`, "create").close();
  fileSystem.makeDirectory("/snap/kvorum.mdb.old");
  new LmdbStoreFiles(fileSystem, "/snap/kvorum.mdb").prepare();
  assert.deepEqual(
    fileSystem.list("/snap"),
    [...others, "kvorum.mdb.old", "kvorum.mdb.open"].sort(),
  );
});
