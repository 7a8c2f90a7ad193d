/** Runs doctor's checks from the member that serves the console. */

import { Copy, RefreshCw, Stethoscope } from "lucide";
import { useState } from "preact/hooks";
import { useResource } from "../../api/hooks.ts";
import { me } from "../../api/session.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { FileKeys } from "../../ui/file-keys.tsx";
import { Card, PageHeader } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Loaded, Notice } from "../../ui/states.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { copyText } from "../../ui/transfer.ts";
import {
  type Check,
  type Finding,
  REFRESH_MS,
  runDoctor,
  TONES,
  WINDOW_SECONDS,
} from "./diagnosis.ts";
import { summarizeChecks } from "./summary.ts";
import "./doctor.css";

const columns: readonly Column<Check>[] = [
  { header: "Check", cell: ({ title }) => title },
  { header: "Result", cell: ({ status }) => <Badge tone={TONES[status]}>{status}</Badge> },
  {
    header: "Missing evidence",
    isSecondary: true,
    cell: ({ skipped }) => (
      <span class="muted">
        <SafeText text={skipped.join("; ")} />
      </span>
    ),
  },
];

export function Page() {
  if (me().features.includes("doctor")) return <Examination />;
  return (
    <>
      <PageHeader title="Doctor" />
      <EmptyState icon={Stethoscope} title="Doctor is off on this member">
        Start it with <code>--enable-diagnosis</code>, or run <code>kvorum doctor</code>.
        <FileKeys lines={["enable-diagnosis: true"]} />
      </EmptyState>
    </>
  );
}

function Examination() {
  const [run, setRun] = useState(0);
  const diagnosis = useResource(runDoctor, [run], { refreshMs: REFRESH_MS });
  const isRunning = diagnosis.data === undefined && diagnosis.error === undefined;
  return (
    <>
      <PageHeader
        title="Doctor"
        description={
          <>
            Finds the common problems of a cluster. <code>kvorum doctor</code> also examines
            certificates, hashes and Go members.
          </>
        }
        actions={
          <Button icon={RefreshCw} isPending={isRunning} onClick={() => setRun(run + 1)}>
            Run again
          </Button>
        }
      />
      {isRunning && <Notice title={`Observing the cluster for ${WINDOW_SECONDS} seconds`} />}
      <Loaded resource={diagnosis}>
        {({ findings, checks }) => (
          <>
            {findings.length === 0 && (
              <Notice tone="success" title="No problems found">
                {summarizeChecks(checks)}
              </Notice>
            )}
            {findings.map((finding) => (
              <FindingCard key={finding.summary} finding={finding} />
            ))}
            <Card title="Checks">
              <Table label="Checks" rows={checks} rowKey={({ id }) => id} columns={columns} />
            </Card>
          </>
        )}
      </Loaded>
    </>
  );
}

function FindingCard({ finding }: { finding: Finding }) {
  const { severity, summary, evidence, cause, advice, commands } = finding;
  return (
    <Card
      title={<SafeText text={summary} />}
      actions={<Badge tone={TONES[severity]}>{severity}</Badge>}
    >
      <dl class="doctor-finding">
        <dt>Evidence</dt>
        <dd>
          <SafeText text={evidence} />
        </dd>
        <dt>Likely cause</dt>
        <dd>{cause}</dd>
        <dt>Fix</dt>
        <dd>
          {advice}
          {commands.map((command) => (
            <div key={command} class="doctor-command">
              <span class="mono grow">
                <SafeText text={command} />
              </span>
              <Button
                isSmall
                variant="ghost"
                icon={Copy}
                label="Copy the command"
                onClick={() => copyText(command, "command")}
              />
            </div>
          ))}
        </dd>
      </dl>
    </Card>
  );
}
