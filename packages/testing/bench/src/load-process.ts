/**
 * Runs a load plan in a separate process, so that client work never runs in the server or the
 * orchestrator. The plan is the only argument and the result is written to stdout, both as JSON. A
 * failed run prints the error to stderr and exits with code 1.
 */

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { LoadPlan, LoadResult } from "./load-plan.ts";
import { LoadError, runLoad } from "./load-run.ts";

const ownPath = fileURLToPath(import.meta.url);

/**
 * Runs the plan in a child process.
 * @throws LoadError with the child's error message
 */
export function runLoadProcess(plan: LoadPlan): Promise<LoadResult> {
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [ownPath, JSON.stringify(plan)], (error, stdout, stderr) => {
      if (error !== null) {
        reject(new LoadError(stderr.trim() === "" ? error.message : stderr.trim()));
        return;
      }
      resolve(JSON.parse(stdout) as LoadResult);
    });
  });
}

async function main(planText: string): Promise<void> {
  try {
    const result = await runLoad(JSON.parse(planText) as LoadPlan);
    process.stdout.write(JSON.stringify(result));
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exitCode = 1;
  }
}

if (process.argv[1] === ownPath) await main(process.argv[2] ?? "");
