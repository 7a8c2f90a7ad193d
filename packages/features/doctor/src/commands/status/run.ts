/** `kvorum status` */

import { formatSize } from "@kvorum/base";
import { ExitCode } from "@kvorum/command-kit";
import { type Block, defineRun } from "@kvorum/feature-kit/command";
import { percent, timeText } from "../../rules/text.ts";
import { type Summary, summarize } from "../../summary.ts";
import { describeMembers, findMembers } from "../doctor/members.ts";

const VERDICTS = {
  ok: "The cluster is healthy.",
  degraded: "The cluster is degraded. For the causes and fixes, run kvorum doctor.",
  unknown:
    "Not every member could be examined, so the cluster may be degraded. See also kvorum doctor.",
};

export const run = defineRun(async (session) => {
  const found = await findMembers(session, true, { isQuick: true });
  // The given endpoints were read before the members that they led to, which would show as lag.
  const isSimultaneous = found.targets.length === found.given.length;
  const readings = await Promise.all(
    found.targets.map(async ({ probe, reading }) =>
      reading.error === null && !isSimultaneous ? await probe.read() : reading,
    ),
  );
  const cluster = await describeMembers(
    session,
    found,
    readings,
    async (probe, { values, version }) => ({
      release: probe.release(version),
      healthFailure: values === null ? null : await probe.healthFailure(),
    }),
  );
  const summary = summarize(cluster);
  session.print(summary, blocksOf(summary));
  return summary.status === "ok" ? ExitCode.Success : ExitCode.Error;
});

function blocksOf({ status, members, alarms, backup, certificate, problems }: Summary): Block[] {
  const rows = members.map(({ name, role, health, release, lagEntries, dbBytes, quotaBytes }) => [
    name,
    role ?? "-",
    health,
    release ?? "-",
    lagEntries ?? "-",
    dbBytes === null
      ? "-"
      : formatSize(dbBytes) +
        (quotaBytes ? ` of ${formatSize(quotaBytes)} (${percent(dbBytes / quotaBytes)})` : ""),
  ]);
  const isKnown = members.some(({ dbBytes }) => dbBytes !== null);
  const alarmTexts = alarms?.map(({ alarm, member }) => `${alarm} (${member})`);
  return [
    { header: ["member", "role", "health", "release", "lag", "space"], rows },
    "",
    `Alarms:       ${alarmTexts === undefined ? "unknown" : alarmTexts.join(", ") || "none"}`,
    `Backup:       ${backup === null ? (isKnown ? "not enabled" : "unknown") : backupText(backup)}`,
    `Certificates: ${certificate === null ? "none seen" : certificateText(certificate)}`,
    "",
    ...problems.map((problem) => `- ${problem}`),
    VERDICTS[status],
  ];
}

function backupText({ lagSeconds, fullAgeSeconds }: NonNullable<Summary["backup"]>): string {
  const full =
    fullAgeSeconds === null
      ? "no full snapshot yet"
      : `last full snapshot ${timeText(fullAgeSeconds)} ago`;
  return `${lagSeconds === 0 ? "up to date" : `${timeText(lagSeconds)} behind`}, ${full}`;
}

function certificateText({
  owner,
  role,
  expiresAt,
  remainingSeconds,
}: NonNullable<Summary["certificate"]>): string {
  const when =
    remainingSeconds < 0 ? "has expired" : `expires first, in ${timeText(remainingSeconds)}`;
  return `the ${role} certificate of ${owner} ${when} (${expiresAt.slice(0, 10)})`;
}
