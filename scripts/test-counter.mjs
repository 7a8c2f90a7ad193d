// A reporter for the Node.js test runner that prints how many tests passed, failed and were skipped,
// and which programs the skipped tests lacked, as JSON.
// The runner's own summary counts a file without a matching test as a passed test.

import { isAbsolute } from "node:path";

// biome-ignore lint/style/noDefaultExport: the test runner loads the default export
export default async function* countTests(events) {
  const counts = { passed: 0, failed: 0, skipped: 0, missingPrograms: [] };
  for await (const { type, data } of events) {
    if (type !== "test:pass" && type !== "test:fail") continue;
    if (/^not on PATH: /.test(data.skip)) counts.missingPrograms.push(data.skip);
    if (data.details.type === "suite") continue;
    if (type === "test:fail") counts.failed++;
    else if (/^test name does not match/.test(data.skip)) continue;
    else if (data.skip !== undefined) counts.skipped++;
    else if (!isTestFile(data)) counts.passed++;
  }
  yield JSON.stringify(counts);
}

function isTestFile({ name, file, nesting }) {
  return nesting === 0 && (isAbsolute(name) ? name === file : file?.endsWith(`/${name}`));
}
