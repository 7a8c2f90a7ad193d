/** On Windows, any user can create \etc, so nothing may be read from it. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { rootCertificates } from "node:tls";
import { fileURLToPath } from "node:url";
import { readNamesFile } from "./resolver/system-names.ts";
import { systemCas } from "./tls/system-cas.ts";

function pretendWindows(t: TestContext): void {
  const { platform } = process;
  Object.defineProperty(process, "platform", { value: "win32" });
  t.after(() => Object.defineProperty(process, "platform", { value: platform }));
}

test("readNamesFile() reads no file on Windows", (t) => {
  pretendWindows(t);
  assert.equal(readNamesFile(fileURLToPath(import.meta.url)), null);
});

test("systemCas() ignores the CA bundles of Linux on Windows", (t) => {
  pretendWindows(t);
  assert.ok(systemCas({}).toString() === rootCertificates.join("\n"));
});
