/** `kvorum cert check`. Its exit codes are those of `kvorum doctor`. */

import type { Run } from "@kvorum/command-kit";
import { readMemberConfig } from "../check/member-settings.ts";
import { checkTls } from "../check/tls-check.ts";
import { defineOfflineRun } from "./offline-run.ts";

const EXIT_CODES = { warning: 1, error: 2 } as const;

export const run: Run = defineOfflineRun(async (session) => {
  const config = readMemberConfig(session.args, (line) => session.note(line));
  const { certificates, findings } = await checkTls(config, session.terminal.wallMs());
  const rows = certificates.map(({ flag, file, expires, names }) => [
    flag,
    file,
    expires,
    names.join(),
  ]);
  session.print({ certificates, findings }, [
    ...(rows.length === 0 ? [] : [{ header: ["flag", "file", "expires", "names"], rows }, ""]),
    ...findings.flatMap(({ severity, problem, advice }) => [
      `${severity.toUpperCase()}: ${problem}`,
      `  Fix: ${advice}`,
    ]),
    ...(findings.length === 0 ? ["No problems found."] : []),
  ]);
  return Math.max(0, ...findings.map(({ severity }) => EXIT_CODES[severity]));
});
