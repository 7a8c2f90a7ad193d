import assert from "node:assert/strict";
import { resolve } from "node:path";
import { test } from "node:test";
import type { BackupSettings } from "../writer/protocol.ts";
import { restoreSettingsOf } from "./restore-settings.ts";

test("the paths for a restore are absolute, and an unset path stays empty", () => {
  const s3 = { endpoint: "", region: "", caFile: "ca.pem", credentialsFile: "" };
  const settings = {
    location: { kind: "s3" },
    s3: { ...s3, credentialsSource: "" },
    recipients: [],
    identityFile: "keys/age.txt",
  } as unknown as BackupSettings;
  assert.deepEqual(restoreSettingsOf(settings, {}), {
    flags: [`--backup-s3-ca-file=${resolve("ca.pem")}`],
    encrypted: false,
    identityFile: resolve("keys/age.txt"),
  });
});
