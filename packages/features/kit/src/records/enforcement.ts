/** Reports which members enforce the current records of a kind. */

import type { ExtensionHost, MemberReport } from "@kvorum/server/extension";
import { createMetrics, gauge } from "@kvorum/telemetry";
import { type RecordKind, recordRolesOf } from "./records.ts";

export interface MemberEnforcement {
  readonly name: string;
  /** A member that is `unable` runs Go etcd or an earlier release. */
  readonly state: "enforcing" | "behind" | "unable" | "unreachable";
  /** Whether the member is known to read the overflow roles. 0.14.0 does not. */
  readonly readsOverflow?: boolean;
}

/** A member's status section, which may come from another release. */
type Section = { authRevision?: unknown; readsOverflow?: unknown } | null | undefined;

export const enforcementCall = (kind: RecordKind): string => `/kvorum.Enforcement/${kind}`;

const GAUGES = {
  revocations: gauge("kvorum_revoked_keys", "Revoked public keys that this member rejects."),
  schemas: gauge("kvorum_schemas", "Stored schemas that this member enforces."),
};
const OVERFLOW_GAUGE = gauge(
  "kvorum_schemas_overflow",
  "The enforced schemas that are stored beyond the first 2 MiB.",
);

/**
 * Call it in the `start` of the extension that is named `kind`.
 * @param enforcedRevision - returns the auth revision whose records this member enforces.
 * @param details - returns more fields for the status section.
 */
export function reportEnforcement(
  host: ExtensionHost,
  kind: RecordKind,
  enforcedRevision: () => number,
  details?: () => object,
): void {
  const { records } = createMetrics(host.metrics, { records: GAUGES[kind] });
  const counts = (): number[] =>
    recordRolesOf(kind).map((name) => host.replica.role(name)?.keyPermission.length ?? 0);
  const total = (): number => counts().reduce((sum, count) => sum + count);
  const overflow = (): number => total() - counts()[0]!;
  const extra =
    kind === "schemas" ? createMetrics(host.metrics, { overflow: OVERFLOW_GAUGE }) : null;
  void host.ready.then(() => {
    records.readFrom(total);
    extra?.overflow.readFrom(overflow);
  });
  host.publishStatus(() => ({
    ...details?.(),
    authRevision: enforcedRevision(),
    readsOverflow: true,
  }));
  host.serveAdminCall(enforcementCall(kind), async () => {
    const error = await host.replica.readIndex();
    if (error !== null) throw error;
    const { authRevision } = host.replica;
    const hasOverflow = overflow() > 0;
    const members = (await host.clusterStatus()).map((report): MemberEnforcement => {
      const section = (
        report.state === "reported" ? report.status.sections[kind] : null
      ) as Section;
      return {
        name: report.member.name || report.member.ID.toString(16),
        state: stateOf(report, section, { authRevision, hasOverflow }),
        readsOverflow: section?.readsOverflow === true,
      };
    });
    return { members };
  });
}

function stateOf(
  report: MemberReport,
  section: Section,
  { authRevision, hasOverflow }: { authRevision: number; hasOverflow: boolean },
): MemberEnforcement["state"] {
  if (report.state === "unsupported") return "unable";
  if (report.state === "unreachable" || !report.status.isServing) return "unreachable";
  if (hasOverflow && section?.readsOverflow !== true) return "unable";
  if (typeof section?.authRevision !== "number") return "unable";
  return section.authRevision >= authRevision ? "enforcing" : "behind";
}
