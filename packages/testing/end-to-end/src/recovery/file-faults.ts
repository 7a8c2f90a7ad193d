/**
 * Fails the file system calls of a real process one at a time. strace cannot do this, because it counts
 * calls per thread, and cannot select the files below a directory.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { testSeed } from "@kvorum/base/testing";
import { repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";

const SOURCE = join(repositoryRoot, "packages/testing/end-to-end/testdata/file-faults.c");
const SAMPLE_SIZE = 2;

interface Fault {
  /** A glob pattern for the function and its file. */
  readonly call: string;
  readonly nth: number;
}

/** Returns a command that runs `argv` with the fault. Only paths that start with `root` are affected. */
export type Inject = (root: string, argv: readonly string[]) => [string, ...string[]];

const nameOf = ({ call, nth }: Fault) => `${call} #${nth}`;

/**
 * Runs `scenario` without a fault to list its calls, and then once for each selected call, as a subtest.
 * KVORUM_FILE_FAULTS is a regular expression that selects calls. The default is a seeded sample.
 * @param essential - each pattern must match a call, which is then part of every sample.
 */
export async function failEachCall(
  t: TestContext,
  essential: readonly RegExp[],
  scenario: (inject: Inject) => Promise<void>,
): Promise<void> {
  using directory = TemporaryDirectory.create({ name: "file-faults" });
  const [library, log] = [join(directory.path, "faults.so"), join(directory.path, "log")];
  execFileSync("gcc", ["-shared", "-fPIC", "-o", library, SOURCE, "-ldl"]);
  const run = async ({ call, nth }: Fault): Promise<string[]> => {
    writeFileSync(log, "");
    const variables = [
      `LD_PRELOAD=${library}`,
      `FAULT_LOG=${log}`,
      `FAULT_CALL=${call}`,
      `FAULT_NTH=${nth}`,
    ];
    await scenario((root, argv) => ["env", ...variables, `FAULT_ROOT=${root}`, ...argv]);
    return readFileSync(log, "utf8").split("\n").slice(0, -1);
  };

  const faults = faultsOf(await run({ call: "", nth: 0 }));
  const seed = testSeed(1);
  const random = new SeededRandom(seed);
  const sample = [
    ...essential.map(
      (pattern) =>
        faults.find(({ call }) => pattern.test(call)) ??
        assert.fail(`no call matches ${pattern}:\n${faults.map(nameOf).join("\n")}`),
    ),
    ...Array.from({ length: SAMPLE_SIZE }, () => random.pick(faults)),
  ];
  const wanted = process.env["KVORUM_FILE_FAULTS"];
  const selected = faults.filter((fault) =>
    wanted ? RegExp(wanted).test(nameOf(fault)) : sample.includes(fault),
  );
  let injectedCount = 0;
  for (const fault of selected) {
    await t.test(nameOf(fault), async (subtest) => {
      if ((await run(fault)).some((line) => line.startsWith("!"))) injectedCount++;
      else subtest.diagnostic("not reached: the number of these calls depends on timing");
    });
  }
  t.diagnostic(`seed ${seed}: ${injectedCount} of ${faults.length} calls failed without harm`);
  assert.ok(wanted || injectedCount >= essential.length);
}

/** Lists the calls of a log. Of a series of writes to a file, only the first is listed. */
function faultsOf(lines: readonly string[]): Fault[] {
  const counts = new Map<string, number>();
  const previousCalls = new Map<string, string>();
  return lines.flatMap((line) => {
    // Indexes, process IDs and random suffixes differ between runs.
    const call = line
      .slice(1)
      .replace(/[0-9a-f]{6,}|\d{3,}/g, (digits) => "?".repeat(digits.length));
    const nth = (counts.get(call) ?? 0) + 1;
    counts.set(call, nth);
    const file = call.slice(call.indexOf(" "));
    const isRepeated = /^p?write/.test(call) && previousCalls.get(file) === call;
    previousCalls.set(file, call);
    return isRepeated ? [] : [{ call, nth }];
  });
}
