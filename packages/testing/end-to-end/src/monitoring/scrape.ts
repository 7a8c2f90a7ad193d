/** Reads a member's metrics page. */

import { HANG_LIMIT_MS } from "@kvorum/testkit";

/** Values by series, such as `up` or `name{label="value"}`. */
export type Samples = ReadonlyMap<string, number>;

export async function metricsPage(url: string): Promise<string> {
  const response = await fetch(`${url}/metrics`, { signal: AbortSignal.timeout(HANG_LIMIT_MS) });
  if (!response.ok) throw new Error(`${url}/metrics: status ${response.status}`);
  return await response.text();
}

/** Like Prometheus, adds the series `up`, which is 0 if the scrape fails. */
export async function scrape(url: string): Promise<Samples> {
  const page = await metricsPage(url).catch(() => "");
  const samples = new Map([["up", page === "" ? 0 : 1]]);
  for (const [, series, value] of page.matchAll(/^(\w.*) (\S+)$/gm)) {
    samples.set(series!, Number(value!.replace("Inf", "Infinity")));
  }
  return samples;
}

export const nameOf = (series: string): string => series.split("{")[0]!;

/** Returns the names of the metrics in PromQL text. */
export function metricsIn(query: string): Set<string> {
  return new Set(query.match(/\b(up|(etcd|kvorum|grpc_server|process|nodejs)_\w+)\b/g));
}
