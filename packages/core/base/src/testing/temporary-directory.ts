import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/**
 * Creates a directory that is removed after a test.
 * @param scope - the test's context, or `{ after }` of `node:test` for all tests of a file.
 */
export function temporaryDirectory(scope: { after(hook: () => void): void }): string {
  const directory = mkdtempDisposableSync(join(tmpdir(), "kvorum-test-"));
  scope.after(() => directory.remove());
  return directory.path;
}
