/** Reads the cluster's alarms from one member. Unlike the Alarm call, this works on a learner. */

import type { Evidence } from "../../evidence/evidence.ts";

type Alarms = NonNullable<Evidence["alarms"]>;

/** Parses the `errors` of a status response, in which Go members omit a member ID of 0. */
export function alarmsOfStatus(errors: readonly string[]): Alarms {
  return errors.flatMap((error) => {
    const match = /^(?:memberID:\s*(\d+)\s+)?alarm:\s*(\w+)/.exec(error);
    return match ? { memberId: BigInt(match[1] ?? 0).toString(16), alarm: match[2]! } : [];
  });
}

/** Parses a `/metrics` page, which needs no login. Some Go releases do not list alarms there. */
export function alarmsOfMetrics(page: string): Alarms {
  return [...page.matchAll(/^etcd_debugging_server_alarms\{(.*)\} 1$/gm)].map(([, labels]) => ({
    memberId: /server_id="(\w*)"/.exec(labels!)?.[1] ?? "0",
    alarm: /alarm_type="(\w*)"/.exec(labels!)?.[1] ?? "",
  }));
}

/** Returns the alarms of the member that has applied the most entries, or null if they are unknown. */
export function latestAlarms(
  readings: readonly {
    readonly alarms: Alarms | null;
    readonly values: { readonly [name: string]: number | undefined } | null;
  }[],
): Alarms | null {
  const known = readings.filter(({ alarms }) => alarms !== null);
  known.sort((a, b) => (b.values?.["appliedIndex"] ?? 0) - (a.values?.["appliedIndex"] ?? 0));
  return known[0]?.alarms ?? null;
}
