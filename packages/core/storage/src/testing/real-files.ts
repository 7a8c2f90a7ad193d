/** Temporary directories for tests of engines that need a real disk. */

import * as fs from "node:fs";
import * as os from "node:os";
import { join } from "node:path";
import { after } from "node:test";

/**
 * Returns a function that creates temporary directories. They are removed after the test file
 * finishes.
 */
export function temporaryDirectories(name: string): () => string {
  const directories: string[] = [];
  after(() => {
    for (const directory of directories) fs.rmSync(directory, { recursive: true, force: true });
  });
  return () => {
    const directory = fs.mkdtempSync(join(os.tmpdir(), `kvorum-${name}-`));
    directories.push(directory);
    return directory;
  };
}
