/** Reports which members enforce the current records of a kind. */

import type { ExtensionHost, MemberReport } from "@kvorum/server/extension";
import { createMetrics, gauge } from "@kvorum/telemetry";
import { RECORD_ROLES, type RecordKind } from "./records.ts";

export interface MemberEnforcement {
  readonly name: string;
  /** A member that is `unable` runs Go etcd or an earlier release. */
  readonly state: "enforcing" | "behind" | "unable" | "unreachable";
}

export const enforcementCall = (kind: RecordKind): string => `/kvorum.Enforcement/${kind}`;

const GAUGES = {
  revocations: gauge("kvorum_revoked_keys", "Revoked public keys that this member rejects."),
  schemas: gauge("kvorum_schemas", "Stored schemas that this member enforces."),
};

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
  void host.ready.then(() =>
    records.readFrom(() => host.replica.role(RECORD_ROLES[kind])?.keyPermission.length ?? 0),
  );
  host.publishStatus(() => ({ ...details?.(), authRevision: enforcedRevision() }));
  host.serveAdminCall(enforcementCall(kind), async () => {
    const error = await host.replica.readIndex();
    if (error !== null) throw error;
    const { authRevision } = host.replica;
    const members = (await host.clusterStatus()).map(
      (report): MemberEnforcement => ({
        name: report.member.name || report.member.ID.toString(16),
        state: stateOf(report, kind, authRevision),
      }),
    );
    return { members };
  });
}

function stateOf(
  report: MemberReport,
  kind: RecordKind,
  authRevision: number,
): MemberEnforcement["state"] {
  if (report.state === "unsupported") return "unable";
  if (report.state === "unreachable" || !report.status.isServing) return "unreachable";
  const section = report.status.sections[kind] as { authRevision?: unknown } | null | undefined;
  if (typeof section?.authRevision !== "number") return "unable";
  return section.authRevision >= authRevision ? "enforcing" : "behind";
}
