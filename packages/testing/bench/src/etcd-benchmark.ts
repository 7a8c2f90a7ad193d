/** Runs etcd's own load generator, `tools/benchmark`, which uses the Go client. */

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { LoadError } from "./load-run.ts";

/** The name of the executable. `.ci/run` builds it from the test kit's peers/go-etcd/benchmark. */
export const ETCD_BENCHMARK = "etcd-benchmark";
/** Built from peers/go-client/readers. */
export const GO_READERS = "etcd-go-readers";

/** The Go client retries forever if it cannot connect. */
const TIMEOUT_MS = 120_000;
const MAX_OUTPUT_BYTES = 1 << 26;

export interface BenchmarkReport {
  readonly perSecond: number;
  readonly p50Us: number;
  readonly p99Us: number;
}

/** @throws Error if the program fails or times out, or if any request fails. */
export async function runEtcdBenchmark(args: readonly string[]): Promise<BenchmarkReport> {
  const { stdout } = await promisify(execFile)(ETCD_BENCHMARK, [...args, "--precise"], {
    timeout: TIMEOUT_MS,
    maxBuffer: MAX_OUTPUT_BYTES,
  });
  return parseReport(stdout);
}

/** Takes the arguments of `benchmark range`, and returns the p99 in µs on established connections. */
export async function measureConnectedReads(args: readonly string[]): Promise<number> {
  const { stdout } = await promisify(execFile)(GO_READERS, args, { timeout: TIMEOUT_MS });
  return Number(stdout);
}

/** @throws LoadError if the report lists failed requests, which the exit status does not show. */
export function parseReport(output: string): BenchmarkReport {
  const errorsAt = output.indexOf("Error distribution");
  if (errorsAt >= 0) throw new LoadError(`${ETCD_BENCHMARK}: ${output.slice(errorsAt)}`);
  const numberAfter = (label: string): number => {
    const value = Number(new RegExp(`^ +${label}\\s+(\\S+)`, "m").exec(output)?.[1]);
    if (value > 0) return value;
    throw new LoadError(`no "${label}" in the output of ${ETCD_BENCHMARK}:\n${output}`);
  };
  return {
    perSecond: numberAfter("Requests/sec:"),
    p50Us: 1e6 * numberAfter("50% in"),
    p99Us: 1e6 * numberAfter("99% in"),
  };
}
