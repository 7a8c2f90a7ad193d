import { formatSize } from "@kvorum/base";
import { ExitCode } from "@kvorum/command-kit";
import { defineRun } from "@kvorum/feature-kit/command";
import { type MemberBackupStatus, stateOf } from "../writer/status.ts";
import { clusterStatus } from "./member-call.ts";

const ACTIVITIES = {
  full: "taking a full snapshot",
  verify: "verifying",
  retention: "removing expired backups",
};

export const run = defineRun(async (session) => {
  const status = await clusterStatus(session);
  const rows = status.members.map(({ id, name, reachable, backup }) => {
    if (backup === null) return [name, id, reachable ? "no backups" : "unreachable", "", "", ""];
    return [
      name,
      id,
      backup.role,
      stateOf(backup),
      `${backup.lagSeconds.toFixed(1)}s`,
      backup.destination,
    ];
  });
  const writers = status.members.flatMap(({ name, backup }) =>
    backup?.role === "writer" ? [{ name, backup }] : [],
  );
  session.print(status, [
    { header: ["member", "id", "role", "state", "lag", "destination"], rows },
    ...writers.flatMap(({ name, backup }) => ["", `Writer ${name}`, ...detailsOf(backup)]),
    ...(writers.length === 0 ? ["", "No member is writing backups."] : []),
  ]);
  const isHealthy = writers.length > 0 && writers.every(({ backup }) => stateOf(backup) === "ok");
  return isHealthy ? ExitCode.Success : ExitCode.Error;
});

function detailsOf({
  activity,
  archived,
  chain,
  errors,
  holes,
  lastFull,
  lastVerified,
  stall = "",
  unreadable = [],
}: MemberBackupStatus): string[] {
  const depth =
    lastVerified?.depth === "replay" ? "by replay" : "checksums only, without a private key";
  const facts = [
    ["Chain", chain ?? "none yet"],
    [
      "Archived up to",
      archived && `revision ${archived.revision} (index ${archived.index}) at ${archived.time}`,
    ],
    [
      "Full snapshot",
      lastFull &&
        `revision ${lastFull.revision} at ${lastFull.time}, ${formatSize(lastFull.sizeBytes)}`,
    ],
    ["Verified", lastVerified === null ? "not yet" : `${lastVerified.time}, ${depth}`],
    ["Activity", activity && ACTIVITIES[activity]],
    ["Stalled", stall || null],
    ...holes.map((hole) => ["Hole", hole]),
    ...unreadable.map((message) => ["Warning", message]),
    ...Object.entries(errors).map(([operation, message]) => ["Error", `${operation}: ${message}`]),
  ];
  return facts
    .filter(([, value]) => value !== null)
    .map(([label, value]) => `  ${`${label}:`.padEnd(17)}${value}`);
}
