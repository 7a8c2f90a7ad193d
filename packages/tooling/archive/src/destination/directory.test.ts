import assert from "node:assert/strict";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { DirectoryDestination } from "./directory.ts";

for (const code of ["EACCES", "EROFS"]) {
  test(`a write that fails with ${code} says how to grant access`, async (t) => {
    const mkdir = t.mock.method(fs, "mkdir", () =>
      Promise.reject(Object.assign(Error(code), { code })),
    );
    syncBuiltinESMExports();
    t.after(() => {
      mkdir.mock.restore();
      syncBuiltinESMExports();
    });
    const destination = new DirectoryDestination({ url: "file:///missing", path: "/missing" });
    await assert.rejects(destination.create("chain/log/1", [Buffer.of(1)]), {
      message: `${code}; create /missing for the member's user, and under systemd add it to ReadWritePaths=`,
    });
  });
}
