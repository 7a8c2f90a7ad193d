import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import type { Member } from "../cluster/inventory.ts";
import { UPLOAD_DIR } from "../cluster/layout.ts";
import { Workspace } from "../testing/workspace.ts";
import { runUploaded } from "./steps.ts";

test("an uploaded script runs with sudo if the host has it, and otherwise directly", () => {
  using space = new Workspace();
  const host = space.outside("host");
  mkdirSync(host, { recursive: true });
  for (const name of ["sh", "rm"]) symlinkSync(`/bin/${name}`, `${host}/${name}`);
  writeFileSync(`${host}/ssh`, '#!/bin/sh\nexec sh -c "$3"\n', { mode: 0o755 });
  writeFileSync(`${host}/sudo`, '#!/bin/sh\necho sudo "$@"\n', { mode: 0o755 });
  const command = runUploaded([{ host: "a" } as Member], "install.sh", "echo started");
  const run = () => {
    mkdirSync(`${host}/${UPLOAD_DIR}`);
    writeFileSync(`${host}/${UPLOAD_DIR}/install.sh`, "echo installed\n");
    const options = { cwd: host, env: { PATH: host }, encoding: "utf8" } as const;
    return execFileSync("/bin/sh", ["-c", command], options);
  };
  assert.equal(run(), `sudo sh ${UPLOAD_DIR}/install.sh\nsudo echo started\n`);
  rmSync(`${host}/sudo`);
  assert.equal(run(), "installed\nstarted\n");
});
