// A reporter for the Node.js test runner that prints how many tests passed, failed and were skipped,
// and the name and reason of each skipped test or suite, as JSON.
// The runner's own summary counts a file without a matching test as a passed test.

import { isAbsolute } from "node:path";

// biome-ignore lint/style/noDefaultExport: the test runner loads the default export
export default async function* countTests(events) {
  const counts = { passed: 0, failed: 0, skipped: 0, skips: [] };
  for await (const { type, data } of events) {
    if (type !== "test:pass" && type !== "test:fail") continue;
    if (/^test name does not match/.test(data.skip)) continue;
    if (data.skip !== undefined) counts.skips.push({ name: data.name, reason: String(data.skip) });
    if (data.details.type === "suite") continue;
    if (type === "test:fail") counts.failed++;
    else if (data.skip !== undefined) counts.skipped++;
    else if (!isTestFile(data)) counts.passed++;
  }
  yield JSON.stringify(counts);
}

function isTestFile({ name, file, nesting }) {
  return nesting === 0 && (isAbsolute(name) ? name === file : file?.endsWith(`/${name}`));
}
