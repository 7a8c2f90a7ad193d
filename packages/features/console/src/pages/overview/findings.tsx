/** A summary of doctor's findings. */

import { Fragment } from "preact";
import { useResource } from "../../api/hooks.ts";
import { href } from "../../navigation/router.ts";
import { formatCount } from "../../text/format.ts";
import { Badge } from "../../ui/badge.tsx";
import { Card } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { ErrorState } from "../../ui/states.tsx";
import { type Diagnosis, REFRESH_MS, runDoctor, TONES } from "../doctor/diagnosis.ts";
import { summarizeChecks } from "../doctor/summary.ts";

function summarize({ findings, checks }: Diagnosis): string {
  const problems = findings.length === 0 ? "No findings" : formatCount(findings.length, "finding");
  return `${problems}. ${summarizeChecks(checks)}`;
}

/** @param state - doctor runs again when this description of the cluster changes. */
export function Findings({ state }: { state: string }) {
  const { data, error, reload } = useResource(runDoctor, [state], { refreshMs: REFRESH_MS });
  const details = (
    <a class="button" href={href("doctor")}>
      Details
    </a>
  );
  return (
    <Card
      title="Doctor"
      description={data ? summarize(data) : error === undefined && "Observing the cluster…"}
      actions={details}
    >
      <ErrorState error={error} onRetry={reload} />
      {data && data.findings.length > 0 && (
        <div class="overview-findings">
          {data.findings.map(({ severity, summary }) => (
            <Fragment key={summary}>
              <Badge tone={TONES[severity]}>{severity}</Badge>
              <SafeText text={summary} />
            </Fragment>
          ))}
        </div>
      )}
    </Card>
  );
}
