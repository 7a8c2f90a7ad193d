/** Compares the exit codes, JSON fields, table columns and flags of commands, and the metric names. */

import { cpSync } from "node:fs";
import { join } from "node:path";
import { type BuiltRelease, MemberProcess, TemporaryDirectory } from "@kvorum/testkit";
import { type Comparison, type Finding, runProgram } from "./comparison.ts";
import { jsonFields, metricNames, missingFacts, tableColumns } from "./output-facts.ts";

const formats = (others: string, ...commands: string[]) =>
  commands.flatMap((command) => [`${command} -w json`, `${command}${others}`]);

/** These run in order. A command that must fail on the baseline starts with "!", and one that may with "?". */
const COMMANDS = [
  "etcdctl put app/a 1",
  "etcdctl put app/b 1",
  ...[
    "put app/a 2 --prev-kv",
    "get app/ --prefix --limit 1",
    "del app/b --prev-kv",
    "lease grant 3600",
    "lease list",
    "lease timetolive 1",
    "user add ann:pw",
    "role add app",
    "role grant-permission app readwrite app/ --prefix",
    "user grant-role ann app",
    "user get ann",
    "role get app",
    "auth status",
    "alarm list",
  ].map((words) => `etcdctl ${words} -w json`),
  "etcdctl snapshot save saved.db",
  ...formats(
    " -w table",
    "etcdctl member list",
    "etcdctl endpoint status",
    "etcdctl endpoint health",
    "etcdctl endpoint hashkv",
    "etcdutl snapshot status saved.db",
    "etcdutl hashkv saved.db",
  ),
  "etcdutl snapshot restore saved.db --data-dir restored",
  "kvorum service register web 127.0.0.1:1 --tag blue --check-ttl 1h -w json",
  "kvorum backup now -w json",
  ...formats(
    "",
    "kvorum usage",
    "kvorum top --once",
    "kvorum service list",
    "kvorum service show web",
    "kvorum backup status",
    "kvorum backup list --from ./encrypted",
  ),
  // The directory belongs to another cluster, which is a critical finding.
  "!kvorum doctor --data-dir restored --window 1s --tolerance 1000 -w json",
  "kvorum backup verify --from ./encrypted -w json",
  "?kvorum backup restore --from ./encrypted --dry-run -w json",
  "kvorum backup restore --from ./archive -w json",
  "kvorum backup export exported.db --from ./archive -w json",
  "kvorum backup undelete --prefix app/ --revision 3 -w json",
  "!etcdctl get",
  "!etcdctl get a --unknown",
  "!etcdctl get a --rev 1000000",
  "!etcdctl lease revoke 1",
  "!etcdctl lock name false",
  "!etcdctl member remove 1",
  "!etcdutl snapshot status absent.db",
  "!etcdutl snapshot restore saved.db --data-dir restored",
  "!etcd --unknown",
  "!kvorum unknown",
  "!kvorum service show absent",
  "!kvorum backup restore --from ./absent",
  ...[
    "etcd",
    "etcd gateway start",
    "etcd grpc-proxy start",
    "etcdctl get",
    "kvorum agent",
    "kvorum backup restore",
    "kvorum doctor",
  ].map((command) => `${command} --help`),
];

export async function compareCommands({
  baseline,
  candidate,
  log,
}: Comparison): Promise<Finding[]> {
  const [before, after] = await Promise.all([
    factsOf(baseline, baseline),
    factsOf(candidate, baseline),
  ]);
  log(`${COMMANDS.length} commands, ${new Set(before).size} facts`);
  return missingFacts(before, after);
}

async function factsOf(release: BuiltRelease, baseline: BuiltRelease): Promise<string[]> {
  using directory = TemporaryDirectory.create({ name: "commands" });
  const cwd = directory.path;
  cpSync(
    join(baseline.root, "packages/features/backup/fixtures/v1/archive"),
    join(cwd, "encrypted"),
    { recursive: true },
  );
  const flags = [
    "--enable-catalog",
    "--usage-tracking",
    "--bcrypt-cost=4",
    `--backup-url=file://${cwd}/archive`,
  ];
  await using member = await MemberProcess.start({ command: release.server, flags });
  const env = {
    ETCDCTL_ENDPOINTS: member.clientUrl,
    ETCDCTL_DIAL_TIMEOUT: "60s",
    ETCDCTL_COMMAND_TIMEOUT: "60s",
  };
  const facts: string[] = [];
  const mistakes: string[] = [];
  for (const line of COMMANDS) {
    const command = line.replace(/^[!?]/, "");
    const [program, ...args] = command.split(" ");
    const { status, stdout, stderr } = await runProgram(join(release.root, "bin", program!), args, {
      cwd,
      env,
    });
    if (line.startsWith("?") && status !== 0) continue;
    if (release === baseline && (status === 0) === line.startsWith("!")) {
      mistakes.push(`"${command}" exits with ${status} on the baseline: ${stderr}`);
    }
    const found = [`exits with ${status}`, ...tableColumns(stdout)];
    if (command.endsWith("--help"))
      found.push(...((stdout + stderr).match(/(?<=^ +(?:-\w, )?)--[\w-]+/gm) ?? []));
    if (command.endsWith("-w json")) found.push(...jsonFields(parseJson(stdout)));
    facts.push(...found.map((fact) => `${command}: ${fact}`));
  }
  if (mistakes.length > 0) throw new Error(mistakes.join("\n"));
  const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
  return [...facts, ...metricNames(metrics).map((name) => `metric ${name}`)];
}

/** Output that is not JSON is treated as a string, and so has none of the fields. */
function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
